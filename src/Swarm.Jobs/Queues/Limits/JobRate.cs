// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>A number of starts in a sliding window. Immutable.</summary>
/// <remarks>
/// An attempt counts until one period after it has ended, or after it has run for a quarter of the period, at most a second. So a call
/// at the beginning of a handler keeps the rate of an API, however late its attempt starts. Longer jobs reach about 80 % of a rate per second.
/// </remarks>
public sealed class JobRate
{
    /// <summary>Creates a rate.</summary>
    /// <param name="count">The number of starts. At least 1.</param>
    /// <param name="period">The length of the window. From 10 ms to 366 days.</param>
    /// <exception cref="ArgumentOutOfRangeException">An argument is out of its range.</exception>
    public JobRate(int count, TimeSpan period)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        ArgumentOutOfRangeException.ThrowIfLessThan(period, TimeSpan.FromMilliseconds(10));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(period, ClaimLimits.MaxDelay);
        Count = count;
        Period = period;
    }

    /// <summary>Gets the number of starts.</summary>
    public int Count { get; }

    /// <summary>Gets the length of the window.</summary>
    public TimeSpan Period { get; }

    /// <summary>Creates a rate for each second.</summary>
    /// <param name="count">The number of starts. At least 1.</param>
    public static JobRate PerSecond(int count) => new(count, TimeSpan.FromSeconds(1));

    /// <summary>Creates a rate for each minute.</summary>
    /// <param name="count">The number of starts. At least 1.</param>
    public static JobRate PerMinute(int count) => new(count, TimeSpan.FromMinutes(1));

    internal QueueLimits.Types.Rate ToMessage() => new() { Count = (uint)Count, PeriodMs = (long)Math.Ceiling(Period.TotalMilliseconds) };
}
