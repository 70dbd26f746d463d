// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.Calibrate;

/// <summary>Prints one row of the result table.</summary>
internal static class Row
{
    /// <summary>Runs an action repeatedly and prints its timings, after warming up for a tenth of the given time.</summary>
    public static void Measure(string what, TimeSpan time, Action work)
    {
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time / 10; )
        {
            work();
        }

        var durations = new List<double>(1 << 20);
        for (long start = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(start) < time; )
        {
            long before = Stopwatch.GetTimestamp();
            work();
            durations.Add(Stopwatch.GetElapsedTime(before).TotalMicroseconds);
        }

        Print(what, durations, 1);
    }

    /// <summary>Prints a row.</summary>
    /// <param name="what">The name of the action.</param>
    /// <param name="durations">The duration of each run, in microseconds.</param>
    /// <param name="threads">The number of threads that ran the action concurrently.</param>
    public static void Print(string what, List<double> durations, int threads)
    {
        double rate = threads * durations.Count / (durations.Sum() / 1e6);
        durations.Sort();
        double Percentile(int percent) => durations[(int)((long)durations.Count * percent / 100)];
        Console.WriteLine($"| {what} | {rate:N0} | {Percentile(50):N1} | {Percentile(90):N1} | {Percentile(99):N1} |");
    }
}
