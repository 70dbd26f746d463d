// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>A sliding-window rate limit on job starts. Immutable.</summary>
/// <remarks>
/// An attempt counts against the limit until one period after it finishes or is considered started, whichever comes first. It is considered
/// started after running for a quarter of the period, capped at one second. This keeps an API call at the top of a handler within the limit
/// even if the attempt starts late. Longer jobs achieve about 80% of a per-second rate.
/// </remarks>
public sealed class JobRate
{
    /// <summary>Creates a rate limit.</summary>
    /// <param name="count">The number of starts allowed per window. Must be at least 1.</param>
    /// <param name="period">The window length, from 10 ms to 366 days.</param>
    /// <exception cref="ArgumentOutOfRangeException">An argument is out of range.</exception>
    public JobRate(int count, TimeSpan period)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(period, TimeSpan.FromMilliseconds(10));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(period, ClaimLimits.MaxDelay);
        Count = count;
        Period = period;
    }

    /// <summary>Gets the number of starts allowed per window.</summary>
    public int Count { get; }

    /// <summary>Gets the length of the window.</summary>
    public TimeSpan Period { get; }

    /// <summary>Creates a per-second rate limit.</summary>
    /// <param name="count">The number of starts allowed per second. Must be at least 1.</param>
    public static JobRate PerSecond(int count) => new(count, TimeSpan.FromSeconds(1));

    /// <summary>Creates a per-minute rate limit.</summary>
    /// <param name="count">The number of starts allowed per minute. Must be at least 1.</param>
    public static JobRate PerMinute(int count) => new(count, TimeSpan.FromMinutes(1));

    internal QueueLimits.Types.Rate ToMessage() => new() { Count = (uint)Count, PeriodMs = (long)Math.Ceiling(Period.TotalMilliseconds) };
}
