// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.Calibrate;

/// <summary>
/// Measures CPU speed with 100,000 steps of xorshift64* (Marsaglia; Vigna). Each step depends on the previous one and touches no memory, so
/// the result reflects the clock rate and CPU contention from other processes.
/// </summary>
internal static class CpuLoop
{
    private const int Steps = 100_000;

    public static void Print(TimeSpan time, int threads)
    {
        var durations = new List<double>[threads];
        Thread[] all = [.. Enumerable.Range(0, threads).Select(i => new Thread(() => durations[i] = Run(time)))];
        Array.ForEach(all, t => t.Start());
        Array.ForEach(all, t => t.Join());
        Row.Print($"CPU, 100,000 steps, {threads} thread{(threads == 1 ? "" : "s")}", [.. durations.SelectMany(t => t)], threads);
    }

    private static List<double> Run(TimeSpan time)
    {
        var durations = new List<double>(1 << 16);
        ulong x = 0x9E3779B97F4A7C15;
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; )
        {
            long before = Stopwatch.GetTimestamp();
            x = Work(x);
            durations.Add(Stopwatch.GetElapsedTime(before).TotalMicroseconds);
        }

        // Use the result so that the compiler cannot optimize the loop away.
        return x == 0 ? [] : durations;
    }

    private static ulong Work(ulong x)
    {
        for (int i = 0; i < Steps; i++)
        {
            x ^= x >> 12;
            x ^= x << 25;
            x ^= x >> 27;
            x *= 0x2545F4914F6CDD1D;
        }

        return x;
    }
}
