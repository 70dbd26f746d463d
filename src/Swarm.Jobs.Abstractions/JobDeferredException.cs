// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// The exception that a handler throws to run its job again later, for example to honor a Retry-After header. It doesn't count as a failure
/// or use up a retry.
/// </summary>
#pragma warning disable CA1032 // Meaningless without a delay.
public sealed class JobDeferredException : Exception
#pragma warning restore CA1032
{
    /// <summary>Creates the exception.</summary>
    /// <param name="delay">The delay before the next attempt, up to 366 days. Negative values are treated as zero.</param>
    /// <exception cref="ArgumentOutOfRangeException">The delay is too long.</exception>
    public JobDeferredException(TimeSpan delay)
        : base($"The job will run again in {delay}.")
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(delay, TimeSpan.FromDays(366));
        Delay = delay < TimeSpan.Zero ? TimeSpan.Zero : delay;
    }

    /// <summary>Gets the delay before the next attempt.</summary>
    public TimeSpan Delay { get; }
}
