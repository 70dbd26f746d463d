// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Measures how busy the machine is. Timers can't tell, because a scheduler prefers a thread that has slept.</summary>
internal static class CpuShare
{
    // Longer than a time slice.
    private static readonly TimeSpan Work = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MinInterruption = TimeSpan.FromMilliseconds(0.2);

    /// <summary>Keeps the thread busy for a moment, and returns the fraction of that time in which it ran.</summary>
    public static double Measure(TimeProvider time)
    {
        long start = time.GetTimestamp();
        long last = start;
        long ran = 0;
        while (time.GetElapsedTime(0, ran) < Work)
        {
            long now = time.GetTimestamp();
            ran += Math.Min(now - last, (long)(MinInterruption.TotalSeconds * time.TimestampFrequency));
            last = now;
        }

        return (double)ran / (last - start);
    }
}
