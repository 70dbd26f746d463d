// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Peers;

/// <summary>
/// Measures the cost of 50 individually enqueued jobs per second. Usage is machine-wide, so that it includes any database.
/// </summary>
internal static class QuietScenario
{
    private const int JobsPerSecond = JobHost.TrickleJobsPerSecond;
    private const int FirstSeconds = 60;
    private const int RoundSeconds = 10;
    private const int IdleSeconds = 15;
    private const int Rounds = 3;

    public static async Task RunAsync(string peer, CancellationToken stop)
    {
        using var cluster = new JobCluster(peer, stop);
        await cluster.StartAsync();
        HostGroup hosts = cluster.Hosts;
        Usage first = await TrickleAsync(FirstSeconds);

        // JIT compilation is still in progress after the first minute.
        await TrickleAsync(FirstSeconds / 2);
        var warm = new List<Usage>();
        var latencies = new List<double>();
        for (int round = 0; round < Rounds; round++)
        {
            warm.Add(await TrickleAsync(RoundSeconds));
            latencies.Add((await hosts.CallAllAsync("latency")).Median());
        }

        Usage idle = await Usage.MeasureAsync(() => Task.Delay(TimeSpan.FromSeconds(IdleSeconds), stop));
        cluster.VerifyReplication();

        Print("CPU time per job, ms", [.. warm.Select(static usage => usage.CpuMs / JobsPerSecond)]);
        Print("the same above the idle cost, ms", [.. warm.Select(usage => (usage.CpuMs - idle.CpuMs) / JobsPerSecond)]);
        Print("the same in the first minute, ms", [(first.CpuMs - idle.CpuMs) / JobsPerSecond]);
        Print("from enqueue to start, ms", [.. latencies]);
        Print("written per job, KiB", [.. warm.Select(static usage => usage.Kibibytes / JobsPerSecond)]);
        Print("disk writes per job", [.. warm.Select(static usage => usage.Writes / JobsPerSecond)]);
        Print("idle, % of a CPU", [idle.CpuMs / 10]);

        async Task<Usage> TrickleAsync(int seconds)
        {
            int sent = 0;
            await hosts.CallAllAsync("forget-latencies");
            Usage measured = await Usage.MeasureAsync(async () => sent = (int)(await hosts.CallAllAsync("trickle", seconds)).Sum());
            await cluster.WaitForJobsAsync(sent);
            return measured;
        }

        void Print(string work, double[] values)
        {
            string all = string.Join("; ", values.Select(static value => $"{value:0.00}"));
            string result = values.Length == 1 ? all : $"{values.Median():0.00} (all rounds: {all})";
            Console.WriteLine($"| {peer} | {work} | {result} |");
        }
    }

    /// <summary>The resource usage of all processes and disks, either in total or per second.</summary>
    private sealed record Usage(double CpuMs, double Kibibytes, double Writes)
    {
        public static async Task<Usage> MeasureAsync(Func<Task> work)
        {
            Usage before = Read();
            var time = Stopwatch.StartNew();
            await work();
            double seconds = time.Elapsed.TotalSeconds;
            Usage after = Read();
            return new(
                (after.CpuMs - before.CpuMs) / seconds,
                (after.Kibibytes - before.Kibibytes) / seconds,
                (after.Writes - before.Writes) / seconds
            );
        }

        private static Usage Read()
        {
            double[][] disks =
            [
                .. Directory
                    .GetDirectories("/sys/block")
                    .Where(static disk => Directory.Exists($"{disk}/device"))
                    .Select(static disk => ReadNumbers(File.ReadAllText($"{disk}/stat"))),
            ];
            return new(Directory.GetDirectories("/proc").Sum(ReadCpuMs), disks.Sum(static d => d[6]) / 2, disks.Sum(static d => d[4]));
        }

        // Fields 14 to 17 of proc_pid_stat(5) are in hundredths of a second, and include children that have exited.
        private static double ReadCpuMs(string process)
        {
            try
            {
                string[] fields = char.IsDigit(Path.GetFileName(process)[0])
                    ? File.ReadAllText($"{process}/stat").Split(") ")[^1].Split(' ')
                    : [];
                bool isOfKernel = fields is [_, "2", ..];
                return isOfKernel ? 0 : 10 * fields.Skip(11).Take(4).Sum(double.Parse);
            }
            catch (IOException)
            {
                return 0;
            }
        }

        private static double[] ReadNumbers(string line) =>
            Array.ConvertAll(line.Split(' ', StringSplitOptions.RemoveEmptyEntries), double.Parse);
    }
}
