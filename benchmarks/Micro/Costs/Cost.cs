// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Micro.Costs;

/// <summary>The elapsed time and allocated memory of an operation.</summary>
internal readonly record struct Cost(double Microseconds, double Bytes)
{
    /// <summary>Runs the work on this thread and measures it.</summary>
    public static Cost Of(Action work)
    {
        GC.Collect(); // Otherwise the work pays for the objects of its preparation.
        long bytes = GC.GetAllocatedBytesForCurrentThread();
        long started = Stopwatch.GetTimestamp();
        work();
        TimeSpan time = Stopwatch.GetElapsedTime(started);
        return new(time.TotalMicroseconds, GC.GetAllocatedBytesForCurrentThread() - bytes);
    }

    /// <summary>Gets the cost per unit.</summary>
    public Cost Per(int units) => new(Microseconds / units, Bytes / units);

    /// <summary>Gets the medians of several measurements.</summary>
    public static Cost Median(IReadOnlyCollection<Cost> costs) =>
        new(Middle(costs.Select(static c => c.Microseconds)), Middle(costs.Select(static c => c.Bytes)));

    private static double Middle(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted[sorted.Length / 2];
    }
}
