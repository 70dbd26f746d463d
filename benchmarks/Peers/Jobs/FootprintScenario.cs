// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.InteropServices;
using Load.Scale;

namespace Peers;

/// <summary>Measures the startup time, memory and idle CPU time of <see cref="SmallJobApp"/> with each library.</summary>
internal static class FootprintScenario
{
    public static async Task RunAsync(string directory, CancellationToken stop)
    {
        // The applications inherit this setting, which is the default for web projects.
        Environment.SetEnvironmentVariable("DOTNET_gcServer", "1");
        var comparison = new Comparison();
        var servers = new List<ServerProcess>();
        var observations = new List<Task>();
        try
        {
            // The applications start one at a time, and then idle side by side.
            for (int run = 0; run < Comparison.Runs; run++)
            {
                foreach (string library in new[] { "Swarm", "Hangfire", "Orleans", "empty" })
                {
                    string folder = Directory.CreateDirectory(Path.Combine(directory, $"{library}-{run}")).FullName;
                    string[] arguments = ["small-jobs", library, folder, $"{Loopback.FindPort()}"];
                    var time = Stopwatch.StartNew();
                    var server = new ServerProcess(Environment.ProcessPath!, folder, arguments);
                    servers.Add(server);
                    await server.WaitForLinesAsync("runs: ", 2).WaitAsync(stop);
                    comparison.Add("startup until the first job runs, s", library, time.Elapsed.TotalSeconds);
                    observations.Add(ObserveAsync(comparison, library, server, stop));

                    // Let background JIT compilation subside before the next start.
                    await Task.Delay(TimeSpan.FromSeconds(2), stop);
                }
            }

            await Task.WhenAll(observations);
            comparison.Print();
        }
        finally
        {
            servers.ForEach(static running => running.Dispose());
        }
    }

    private static async Task ObserveAsync(Comparison comparison, string library, ServerProcess server, CancellationToken stop)
    {
        comparison.Add("CPU time until then, ms", library, ReadCpuMs(server));
        for (int minute = 1; minute <= 2; minute++)
        {
            double before = ReadCpuMs(server);
            await Task.Delay(TimeSpan.FromMinutes(1), stop);
            comparison.Add($"CPU time in idle minute {minute}, ms", library, ReadCpuMs(server) - before);
            server.Process.Refresh();
            comparison.Add($"memory after minute {minute}, MiB", library, server.Process.WorkingSet64 / 1048576.0);
        }
    }

    // Process.TotalProcessorTime advances in 10 ms steps, which is too coarse for an idle process.
    private static double ReadCpuMs(ServerProcess server)
    {
        server.ThrowIfEnded();
        var time = new nint[2];
        if (GetCpuClock(server.Process.Id, out int clock) != 0 || ReadClock(clock, time) != 0)
        {
            throw new IOException($"cannot read the CPU clock of process {server.Process.Id}");
        }

        return (time[0] * 1e3) + (time[1] / 1e6);
    }

    [DllImport("libc", EntryPoint = "clock_getcpuclockid")]
    private static extern int GetCpuClock(int process, out int clock);

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int ReadClock(int clock, [Out] nint[] secondsAndNanoseconds);
}
