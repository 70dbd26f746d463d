// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Micro.Managers;

/// <summary>Runs concurrent callers and prints the results as a table row.</summary>
internal static class Load
{
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1);

    /// <summary>The number of callers during the warm-up.</summary>
    public const int WarmUpCallers = 16;

    private static readonly TimeSpan FirstWarmUp = TimeSpan.FromSeconds(10);

    public static void PrintHead() =>
        Console.WriteLine(
            "| what | callers | per second | p50 ms | p99 ms | CPU us each | allocated kB each | paused by GC % |\n|---|---|---|---|---|---|---|---|"
        );

    /// <summary>Runs callers for 10 s without measuring. Until then, the runtime spends up to half the CPU time recompiling code.</summary>
    /// <param name="call">Makes one call, given the caller's index.</param>
    public static async Task WarmUpAsync(Func<int, Task> call)
    {
        long end = Stopwatch.GetTimestamp() + (long)(FirstWarmUp.TotalSeconds * Stopwatch.Frequency);
        await Task.WhenAll(Enumerable.Range(0, WarmUpCallers).Select(n => Task.Run(() => CallAsync(n, end, end, call))));
    }

    /// <summary>Runs callers for the given time, after a one-second warm-up, and prints a row.</summary>
    /// <param name="what">The row's label.</param>
    /// <param name="callers">The number of concurrent callers.</param>
    /// <param name="time">The measurement duration.</param>
    /// <param name="units">The number of changes per call.</param>
    /// <param name="call">Makes one call, given the caller's index.</param>
    public static async Task MeasureAsync(string what, int callers, TimeSpan time, int units, Func<int, Task> call)
    {
        long begin = Stopwatch.GetTimestamp() + (long)(WarmUp.TotalSeconds * Stopwatch.Frequency);
        long end = begin + (long)(time.TotalSeconds * Stopwatch.Frequency);
        Task<List<double>>[] running = [.. Enumerable.Range(0, callers).Select(n => Task.Run(() => CallAsync(n, begin, end, call)))];
        await Task.Delay(WarmUp);
        TimeSpan cpu = Environment.CpuUsage.TotalTime;
        long bytes = GC.GetTotalAllocatedBytes();
        TimeSpan paused = GC.GetTotalPauseDuration();
        await Task.Delay(time);
        paused = GC.GetTotalPauseDuration() - paused;
        cpu = Environment.CpuUsage.TotalTime - cpu;
        bytes = GC.GetTotalAllocatedBytes() - bytes;
        double[] durations = [.. (await Task.WhenAll(running)).SelectMany(t => t).Order()];
        double done = (double)durations.Length * units;
        double Percentile(int percent) => durations[(int)((long)durations.Length * percent / 100)];
        Console.WriteLine(
            $"| {what} | {callers} | {done / time.TotalSeconds:N0} | {Percentile(50):N2} | {Percentile(99):N2} | {cpu.TotalMicroseconds / done:N0} | {bytes / done / 1000:N1} "
                + $"| {100 * paused / time:N0} |"
        );
    }

    private static async Task<List<double>> CallAsync(int number, long begin, long end, Func<int, Task> call)
    {
        var durations = new List<double>(1 << 16);
        while (true)
        {
            long start = Stopwatch.GetTimestamp();
            await call(number);
            long now = Stopwatch.GetTimestamp();
            if (now >= end)
            {
                return durations;
            }

            if (start >= begin)
            {
                durations.Add(Stopwatch.GetElapsedTime(start, now).TotalMilliseconds);
            }
        }
    }
}
