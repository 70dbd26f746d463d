// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Computes retry delays that double after each failure, up to a maximum, without jitter. Instances are not thread-safe.</summary>
/// <remarks>
/// An attempt that lasts as long as the maximum counts as a success, so the delay starts again. A connection that opens and ends immediately
/// does not, because otherwise the attempts would follow each other without a limit.
/// </remarks>
/// <param name="time">Measures the duration of the attempts.</param>
/// <param name="first">The delay after the first failure. Must be greater than zero.</param>
/// <param name="max">The longest delay.</param>
public sealed class ExponentialBackoff(TimeProvider time, TimeSpan first, TimeSpan max)
{
    private TimeSpan _last;
    private long _failed = time.GetTimestamp();

    /// <summary>Calculates a delay that doubles with each failure, up to a maximum. Thread-safe.</summary>
    /// <param name="first">The delay after the first failure.</param>
    /// <param name="max">The longest delay.</param>
    /// <param name="failures">The number of failures in a row. Numbers below 1 count as 1.</param>
    public static TimeSpan GetDelay(TimeSpan first, TimeSpan max, int failures)
    {
        // Any delay above zero has reached its maximum after 63 doublings.
        double ticks = Math.ScaleB(first.Ticks, Math.Clamp(failures, 1, 64) - 1);
        return ticks < max.Ticks ? TimeSpan.FromTicks((long)ticks) : max;
    }

    /// <summary>Calculates the delay that follows another one. Thread-safe.</summary>
    /// <param name="previous">The previous delay.</param>
    /// <param name="max">The longest delay.</param>
    public static TimeSpan GetNext(TimeSpan previous, TimeSpan max) => GetDelay(previous, max, failures: 2);

    /// <summary>Gets the delay until the next attempt. Call it once after each failure.</summary>
    public TimeSpan Next()
    {
        bool isFirst = _last == TimeSpan.Zero || time.GetElapsedTime(_failed) - _last >= max;
        _last = isFirst ? GetDelay(first, max, failures: 1) : GetNext(_last, max);
        _failed = time.GetTimestamp();
        return _last;
    }
}
