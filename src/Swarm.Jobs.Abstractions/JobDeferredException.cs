// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>A handler throws this to run its job again later, for example after a response with Retry-After. This is no failure, and uses no retry.</summary>
#pragma warning disable CA1032 // It has no meaning without its delay.
public sealed class JobDeferredException : Exception
#pragma warning restore CA1032
{
    /// <summary>Creates the exception.</summary>
    /// <param name="delay">The time before the next attempt. At most 366 days. A negative time counts as 0.</param>
    /// <exception cref="ArgumentOutOfRangeException">The delay is too long.</exception>
    public JobDeferredException(TimeSpan delay)
        : base($"The job runs again in {delay}.")
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, TimeSpan.FromDays(366));
        Delay = delay < TimeSpan.Zero ? TimeSpan.Zero : delay;
    }

    /// <summary>Gets the time before the next attempt.</summary>
    public TimeSpan Delay { get; }
}
