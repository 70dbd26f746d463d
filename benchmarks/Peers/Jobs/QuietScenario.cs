// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Peers;

/// <summary>Measures what 50 single jobs per second cost. It counts the whole machine, so that a database counts, too.</summary>
internal static class QuietScenario
{
    private const int JobsPerSecond = JobHost.TrickleJobsPerSecond;
    private const int FirstSeconds = 60;
    private const int Seconds = 15;

    public static async Task RunAsync(string peer, CancellationToken stop)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("quiet-");
        try
        {
            using PrivatePostgres? database = peer == "swarm" ? null : new();
            string? connection = database?.Start();
            string[] addresses = Loopback.FindAddresses(HostGroup.Size);
            using var hosts = new HostGroup(peer, stop);
            await hosts.StartAsync(
                i =>
                    connection is null
                        ? [Path.Combine(folder.FullName, $"host-{i}"), addresses[i], string.Join(',', addresses)]
                        : [connection],
                together: connection is null
            );
            await MeasureAsync(peer, hosts, stop);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static async Task MeasureAsync(string peer, HostGroup hosts, CancellationToken stop)
    {
        await hosts.CallAllAsync("probe");
        await hosts.WaitAsync("handled", HostGroup.Size);
        Usage first = await Usage.MeasureAsync(() => hosts.CallAllAsync("trickle", FirstSeconds));

        // The JIT compiler has not finished after one minute.
        await hosts.CallAllAsync("trickle", FirstSeconds / 2);
        Usage warm = await Usage.MeasureAsync(() => hosts.CallAllAsync("trickle", Seconds));
        Usage idle = await Usage.MeasureAsync(() => Task.Delay(TimeSpan.FromSeconds(Seconds), stop));

        Console.WriteLine(
            $"| {peer} | CPU time of a job, above the idle cost | {(warm.CpuMs - idle.CpuMs) / JobsPerSecond:0.0} ms "
                + $"(first minute: {(first.CpuMs - idle.CpuMs) / JobsPerSecond:0.0} ms) |"
        );
        Console.WriteLine(
            $"| {peer} | written for a job, by all processes | {warm.Kibibytes / JobsPerSecond:0.0} KiB in {warm.Writes / JobsPerSecond:0.0} writes |"
        );
        Console.WriteLine($"| {peer} | idle, all processes | {idle.CpuMs / 10:0.0} % of a CPU |");
    }

    /// <summary>What all processes and disks have done, in total or in each second.</summary>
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

        // The fields 14 to 17 of proc_pid_stat(5) include the children that have ended, in hundredths of a second.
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
