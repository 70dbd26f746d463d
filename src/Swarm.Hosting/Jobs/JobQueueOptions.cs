// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Options for a queue. They are named options, with the name of the queue. Each host has its own. Not thread-safe.</summary>
public sealed class JobQueueOptions
{
    /// <summary>Gets or sets how many jobs this host runs at the same time.</summary>
    /// <value>Default: 10. From 0 to 10,000. With 0, this host only enqueues.</value>
    public int Concurrency { get; set; } = 10;

    /// <summary>Gets how often and when a job runs again after a failed attempt.</summary>
    public JobRetryOptions Retry { get; } = new();

    /// <summary>Gets or sets the time after which the token of an attempt is cancelled. A pause of the process does not count.</summary>
    /// <value>Default: null, which means no timeout. From 1 ms to 30 days.</value>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Gets or sets the time that running jobs get when the host stops. Then their tokens are cancelled.</summary>
    /// <value>
    /// Default: 5 s. From 0 to 30 days. It ends at the latest 10 s before the <c>ShutdownTimeout</c> of the host, or after half of a timeout
    /// below 20 s.
    /// </value>
    public TimeSpan ShutdownGrace { get; set; } = ClaimWork.DefaultShutdownGrace;

    /// <summary>Gets or sets how long a job with an id stays after its success or cancellation. Meanwhile, this id is ignored.</summary>
    /// <value>Default: 1 hour. From 1 s to 366 days.</value>
    public TimeSpan Retention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Gets or sets how long a failed job stays. The value of the newest host applies to all failed jobs of the queue.</summary>
    /// <value>Default: null, which means until you retry or delete it. From 1 s to 366 days.</value>
    public TimeSpan? FailedRetention { get; set; }

    /// <summary>Gets or sets the number of waiting, running and failed jobs at which the queue is full.</summary>
    /// <value>Default and maximum: 1,000,000. At least 1.</value>
    public int MaxJobs { get; set; } = ClaimLimits.MaxClaims;

    internal void Validate(string queue)
    {
        ClaimArguments.CheckOption(this, queue, Concurrency, 0, ClaimLimits.MaxConcurrency);
        ClaimArguments.CheckOption(this, queue, Retry.MaxRetries, 0, int.MaxValue);
        ClaimArguments.CheckOption(this, queue, Retry.Delay, TimeSpan.Zero, ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, queue, Retry.MaxDelay, Retry.Delay, ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, queue, ShutdownGrace, TimeSpan.Zero, ClaimArguments.MaxTimeout);
        ClaimArguments.CheckOption(this, queue, Retention, TimeSpan.FromSeconds(1), ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, queue, MaxJobs, 1, ClaimLimits.MaxClaims);
        if (FailedRetention is { } failed)
        {
            ClaimArguments.CheckOption(this, queue, failed, TimeSpan.FromSeconds(1), ClaimLimits.MaxDelay, nameof(FailedRetention));
        }

        if (Timeout is { } timeout)
        {
            ClaimArguments.CheckOption(this, queue, timeout, TimeSpan.FromMilliseconds(1), ClaimArguments.MaxTimeout, nameof(Timeout));
        }
    }
}
