// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Load.LargeSnapshot;

/// <summary>
/// Verifies that a manager can restart from a multi-GiB snapshot. Exits with code 1 if the state differs after the restart or peak memory
/// is too high.
/// </summary>
/// <remarks>Arguments: <c>write DIRECTORY GIB</c> creates a manager and a snapshot. <c>restart DIRECTORY</c> restarts it.</remarks>
internal static class SnapshotScenario
{
    public static async Task<int> RunAsync(string[] args)
    {
        const long GiB = 1L << 30;
        const double MaxPeak = 1.3;
        string directory = Path.GetFullPath(args[1]);
        string expected = Path.Combine(directory, "expected");
        string state = Path.Combine(directory, "state");
        return args[0] == "write"
            ? await WriteAsync((long)(double.Parse(args[2], CultureInfo.InvariantCulture) * GiB))
            : await RestartAsync();

        async Task<int> WriteAsync(long bytes)
        {
            await using LoadedManager manager = await LoadedManager.StartAsync(state, GiB);
            long tasks = await History.CreateAsync(manager.Writer, bytes);
            await File.WriteAllTextAsync(expected, History.GetDigest(manager.Writer.Committed));

            manager.TakeSnapshot();
            var clock = Stopwatch.StartNew();
            while (SnapshotBytes() < bytes)
            {
                if (clock.Elapsed > TimeSpan.FromMinutes(10))
                {
                    Console.Error.WriteLine($"Error: after 10 minutes, the snapshot has only {SnapshotBytes()} bytes.");
                    return 1;
                }

                await Task.Delay(200);
            }

            Console.WriteLine($"Written : {tasks:N0} tasks, a snapshot of {(double)SnapshotBytes() / GiB:N2} GiB");
            return 0;
        }

        async Task<int> RestartAsync()
        {
            var clock = Stopwatch.StartNew();
            await using LoadedManager manager = await LoadedManager.StartAsync(state, GiB);
            Console.WriteLine($"Restart : {clock.Elapsed.TotalSeconds:N0} s until the manager leads");
            StoreView read = manager.Writer.Committed;
            long peak = ProcessBytes("VmHWM");

            // Measure steady-state memory, excluding garbage left over from startup.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
            long steady = ProcessBytes("VmRSS");
            double ratio = (double)peak / steady;
            Console.WriteLine(
                $"Memory  : peak {peak >> 20:N0} MiB, afterwards {steady >> 20:N0} MiB, ratio {ratio:N2} (at most {MaxPeak:N1})"
            );
            bool same = History.GetDigest(read) == await File.ReadAllTextAsync(expected);
            Console.WriteLine($"State   : {read.All<ClusterTask>().Count():N0} tasks, {(same ? "the same as before" : "DIFFERENT")}");
            return same && ratio <= MaxPeak ? 0 : 1;
        }

        long SnapshotBytes() =>
            new DirectoryInfo(Path.Combine(state, "raft")).EnumerateFiles("*.snap").Select(static f => f.Length).DefaultIfEmpty().Max();

        static long ProcessBytes(string field)
        {
            string line = File.ReadLines("/proc/self/status").First(l => l.StartsWith(field + ":", StringComparison.Ordinal));
            return 1024
                * long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2].Split('\t')[^1], CultureInfo.InvariantCulture);
        }
    }
}
