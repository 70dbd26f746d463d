// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;

namespace Load.MeshLoad;

/// <summary>
/// Requests a page from several addresses in turn, each time with a new connection, until it receives SIGINT or SIGTERM. It never repeats
/// a request. Each request must get a complete page within 2 s, or within SWARM_MESH_LIMIT seconds. Prints "running" after the first
/// page, and the results at the end. The file SWARM_MESH_LOG receives a line for each failed request: seconds since 1970, IP:PORT,
/// reason. Exit codes: 0 = all requests succeeded, 1 = a request failed, 2 = wrong arguments, 3 = this machine could not send enough
/// requests. Each connection stays open for SWARM_MESH_HOLD seconds after its page (default: 0). With SWARM_MESH_HTTPS, it requests this
/// host name with TLS.
/// </summary>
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
                // The number of requests follows from the time, not from the responses. So slow responses do not reduce the load.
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
