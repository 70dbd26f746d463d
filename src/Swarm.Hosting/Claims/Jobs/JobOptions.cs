// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>Options for a job. They are named options, with the name of the job. Each host uses its own. Not thread-safe.</summary>
public sealed class JobOptions
{
    internal static readonly TimeSpan DefaultShutdownGrace = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets how many requests this host runs at the same time.</summary>
    /// <value>Default: 10. From 0 to 10,000. With 0, this host only enqueues.</value>
    public int Concurrency { get; set; } = 10;

    /// <summary>Gets or sets the number of further attempts after an exception or a timeout.</summary>
    /// <value>Default: 3. At least 0.</value>
    public int Retries { get; set; } = 3;

    /// <summary>Gets or sets the delay before the first retry. It doubles with each retry (exponential backoff).</summary>
    /// <value>Default: 5 s. From 0 to <see cref="MaxRetryDelay"/>.</value>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>Gets or sets the longest delay before a retry.</summary>
    /// <value>Default: 1 hour. At most 366 days.</value>
    public TimeSpan MaxRetryDelay { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Gets or sets the time after which the token of an attempt is cancelled. A pause of the process does not count.</summary>
    /// <value>Default: null, which means no timeout. From 1 ms to 30 days.</value>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Gets or sets the time that running requests get when the host stops. Then their tokens are cancelled.</summary>
    /// <value>
    /// Default: 5 s. From 0 to 30 days. It ends at the latest 10 s before the <c>ShutdownTimeout</c> of the host, or after half of a timeout
    /// below 20 s.
    /// </value>
    public TimeSpan ShutdownGrace { get; set; } = DefaultShutdownGrace;

    /// <summary>Gets or sets how long a request with an id stays after its success or cancellation. Meanwhile, this id is ignored.</summary>
    /// <value>Default: 1 hour. From 1 s to 366 days.</value>
    public TimeSpan Retention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Gets or sets how long a failed request stays. The value of the newest host applies to all failed requests of the job.</summary>
    /// <value>Default: null, which means until you retry or delete it. From 1 s to 366 days.</value>
    public TimeSpan? FailedRetention { get; set; }

    /// <summary>Gets or sets the number of waiting, running and failed requests at which the queue is full.</summary>
    /// <value>Default and maximum: 1,000,000. At least 1.</value>
    public int MaxRequests { get; set; } = ClaimLimits.MaxClaims;

    internal void Validate(string job)
    {
        ClaimArguments.CheckOption(this, job, Concurrency, 0, ClaimLimits.MaxConcurrency);
        ClaimArguments.CheckOption(this, job, Retries, 0, int.MaxValue);
        ClaimArguments.CheckOption(this, job, RetryDelay, TimeSpan.Zero, ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, job, MaxRetryDelay, RetryDelay, ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, job, ShutdownGrace, TimeSpan.Zero, ClaimArguments.MaxTimeout);
        ClaimArguments.CheckOption(this, job, Retention, TimeSpan.FromSeconds(1), ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, job, MaxRequests, 1, ClaimLimits.MaxClaims);
        if (FailedRetention is { } failed)
        {
            ClaimArguments.CheckOption(this, job, failed, TimeSpan.FromSeconds(1), ClaimLimits.MaxDelay, nameof(FailedRetention));
        }

        if (Timeout is { } timeout)
        {
            ClaimArguments.CheckOption(this, job, timeout, TimeSpan.FromMilliseconds(1), ClaimArguments.MaxTimeout, nameof(Timeout));
        }
    }
}
