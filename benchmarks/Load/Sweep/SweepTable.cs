// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;

namespace Load.Sweep;

/// <summary>Measures steps at a usual size and at ten times that size, and prints how their cost grows.</summary>
/// <param name="server">The process that does the cluster's share of the work.</param>
internal sealed class SweepTable(Process server)
{
    public const int Factor = 10;

    // The kernel counts the CPU time of finished children in steps of this size.
    private const double TickMs = 10;

    private readonly OrderedDictionary<(string Step, string Interface), List<Sample>> _rows = [];

    /// <summary>Runs a step. Its last two samples are compared, so any earlier ones warm up the JIT compiler.</summary>
    public async Task MeasureAsync(string step, string through, int items, Func<Task> run)
    {
        // This resets the peak to the current size.
        await File.WriteAllTextAsync($"/proc/{server.Id}/clear_refs", "5");
        double memory = ReadPeakKibibytes();
        double cpu = ReadCpuMs();
        var time = Stopwatch.StartNew();
        await run();
        var sample = new Sample(items, time.Elapsed.TotalMilliseconds, ReadCpuMs() - cpu, Math.Max(0, ReadPeakKibibytes() - memory));
        _rows.TryAdd((step, through), []);
        _rows[(step, through)].Add(sample);
    }

    public void Print()
    {
        foreach (((string step, string through), List<Sample> samples) in _rows)
        {
            Sample usual = samples[^2];
            Sample large = samples[^1];
            Console.WriteLine(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"| {step} | {through} | {usual.Items:N0} | {usual.CpuMs / usual.Items:0.000} | {large.CpuMs / large.Items:0.000} "
                        + $"| {large.WallMs:N0} | {large.Kibibytes / large.Items:0.0} | {large.CpuMs / usual.CpuMs:0.0} |"
                )
            );
        }

        _rows.Clear();
    }

    public static void PrintHeader() =>
        Console.WriteLine(
            "| Step | Through | Items | CPU ms per item | At 10× | Wall ms at 10× | Peak KiB per item at 10× | Growth |\n|---|---|---|---|---|---|---|---|"
        );

    [DllImport("libc")]
    private static extern int clock_getcpuclockid(int process, out int clock);

    [DllImport("libc")]
    private static extern int clock_gettime(int clock, [Out] long[] time);

    private static double ReadCpuMs(int process)
    {
        long[] time = new long[2];
        return clock_getcpuclockid(process, out int clock) == 0 && clock_gettime(clock, time) == 0
            ? (time[0] * 1e3) + (time[1] / 1e6)
            : throw new InvalidDataException($"process {process} has exited");
    }

    // The caller counts too, including each swarmctl that it has started.
    private double ReadCpuMs()
    {
        string stat = File.ReadAllText("/proc/self/stat");
        double children = stat[(stat.LastIndexOf(')') + 2)..]
            .Split(' ')[13..15]
            .Sum(static n => double.Parse(n, CultureInfo.InvariantCulture));
        return (TickMs * children) + ((int[])[Environment.ProcessId, server.Id]).Distinct().Sum(ReadCpuMs);
    }

    private double ReadPeakKibibytes()
    {
        string line = File.ReadLines($"/proc/{server.Id}/status").First(static l => l.StartsWith("VmHWM:", StringComparison.Ordinal));
        return double.Parse(line["VmHWM:".Length..^"kB".Length], CultureInfo.InvariantCulture);
    }

    private sealed record Sample(int Items, double WallMs, double CpuMs, double Kibibytes);
}
