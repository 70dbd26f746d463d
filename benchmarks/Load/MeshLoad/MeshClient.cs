// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;

namespace Load.MeshLoad;

/// <summary>
/// Requests a page from several addresses round-robin until it receives SIGINT or SIGTERM. Each request uses a new connection, is never
/// retried, and must receive the complete page within 2 s (or SWARM_MESH_LIMIT seconds). Prints "running" after the first page, and the
/// results on exit.
/// </summary>
/// <remarks>
/// Failed requests are logged to the file named by SWARM_MESH_LOG: Unix time in seconds, IP:PORT, reason. SWARM_MESH_HOLD keeps each
/// connection open for that many seconds after the response (default: 0). SWARM_MESH_HTTPS enables TLS and specifies the host name. Exit
/// codes: 0 = all requests succeeded, 1 = a request failed, 2 = invalid arguments, 3 = this machine could not sustain the request rate.
/// </remarks>
internal static class MeshClient
{
    public static async Task<int> RunAsync(string[] args)
    {
        const double MinShare = 0.95;
        IPEndPoint[] servers =
        [
            .. args.Skip(1).Select(static a => IPEndPoint.TryParse(a, out IPEndPoint? server) ? server : null).OfType<IPEndPoint>(),
        ];
        if (
            args.Length < 2
            || servers.Length != args.Length - 1
            || !double.TryParse(args[0], NumberStyles.Float, CultureInfo.InvariantCulture, out double rate)
            || rate <= 0
        )
        {
            Console.Error.WriteLine("usage: Load mesh REQUESTS_PER_SECOND IP:PORT...");
            return 2;
        }

        TimeSpan limit = GetTime("SWARM_MESH_LIMIT", 2),
            hold = GetTime("SWARM_MESH_HOLD", 0);
        string? httpsHost = Environment.GetEnvironmentVariable("SWARM_MESH_HTTPS");
        using var end = new CancellationTokenSource();
        void Stop(PosixSignalContext context)
        {
            context.Cancel = true;
            end.Cancel();
        }

        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using StreamWriter? log = Environment.GetEnvironmentVariable("SWARM_MESH_LOG") is { } file
            ? new StreamWriter(file) { AutoFlush = true }
            : null;
        var results = new Results(log);
        var watch = Stopwatch.StartNew();
        long started = 0;
        long maxBacklog = 0;
        using (var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(5)))
        {
            while (!end.IsCancellationRequested)
            {
                // Open loop: the request count depends only on elapsed time, so slow responses do not reduce the load.
                long due = (long)(watch.Elapsed.TotalSeconds * rate);
                maxBacklog = Math.Max(maxBacklog, due - started - 1);
                for (; started < due && !end.IsCancellationRequested; started++)
                {
                    results.Add(PageRequest.SendAsync(servers[started % servers.Length], limit, hold, httpsHost));
                }

                await timer.WaitForNextTickAsync(CancellationToken.None);
            }
        }

        double seconds = watch.Elapsed.TotalSeconds;
        await results.WaitAsync();
        results.Print(seconds, lag: TimeSpan.FromSeconds(maxBacklog / rate));
        if (results.Failed > 0)
        {
            return 1;
        }

        return started < seconds * rate * MinShare ? 3 : 0;
    }

    private static TimeSpan GetTime(string variable, double seconds) =>
        TimeSpan.FromSeconds(
            double.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out double set) ? set : seconds
        );
}
