// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Computes retry delays that double after each failure, up to a maximum, without jitter. Instances are not thread-safe.</summary>
/// <remarks>
/// The delay resets after an attempt that lasts at least as long as the maximum delay. A connection that opens and immediately closes does
/// not reset it, which prevents a tight retry loop.
/// </remarks>
/// <param name="time">The clock used to time attempts.</param>
/// <param name="first">The delay after the first failure. Must be greater than zero.</param>
/// <param name="max">The maximum delay.</param>
public sealed class ExponentialBackoff(TimeProvider time, TimeSpan first, TimeSpan max)
{
    private TimeSpan _last;
    private long _failed = time.GetTimestamp();

    /// <summary>Calculates a delay that doubles with each failure, up to a maximum. Thread-safe.</summary>
    /// <param name="first">The delay after the first failure.</param>
    /// <param name="max">The maximum delay.</param>
    /// <param name="failures">The number of consecutive failures. Values below 1 are treated as 1.</param>
    public static TimeSpan GetDelay(TimeSpan first, TimeSpan max, int failures)
    {
        // 63 doublings take any positive delay to the maximum.
        double ticks = Math.ScaleB(first.Ticks, Math.Clamp(failures, 1, 64) - 1);
        return ticks < max.Ticks ? TimeSpan.FromTicks((long)ticks) : max;
    }

    /// <summary>Doubles a delay, up to a maximum. Thread-safe.</summary>
    /// <param name="previous">The previous delay.</param>
    /// <param name="max">The maximum delay.</param>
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
