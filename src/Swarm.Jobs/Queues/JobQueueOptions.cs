// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;

namespace Swarm.Jobs;

/// <summary>Options for a queue. Each host has its own, and reads them once. Not thread-safe.</summary>
/// <remarks>They are named options, with the name of the queue in any case. Those without a name are the defaults of all queues.</remarks>
public sealed class JobQueueOptions
{
    /// <summary>Gets or sets how many jobs this host runs at the same time.</summary>
    /// <value>Default: 10. From 0 to 10,000. With 0, this host only enqueues.</value>
    public int Concurrency { get; set; } = 10;

    /// <summary>Gets how often and when a job runs again after a failed attempt.</summary>
    public JobRetryOptions Retry { get; private set; } = new();

    /// <summary>Gets how many jobs run and start in the whole cluster.</summary>
    public JobLimitOptions Limits { get; private set; } = new();

    /// <summary>Gets or sets whether each handler starts on a thread of its own. Set it for synchronous handlers, so that they do not starve the thread pool.</summary>
    /// <value>Default: false. After its first real <c>await</c>, a handler continues on the thread pool.</value>
    public bool UseDedicatedThreads { get; set; }

    /// <summary>Gets or sets the time after which the token of an attempt is cancelled. A pause of the process does not count.</summary>
    /// <value>Default: null, which means no timeout. From 1 ms to 30 days.</value>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Gets or sets the time that running jobs get when the host stops. Then their tokens are cancelled.</summary>
    /// <value>
    /// Default: 5 s. From 0 to 30 days. It ends at the latest 10 s before the <c>ShutdownTimeout</c> of the host, or after half of a timeout
    /// below 20 s.
    /// </value>
    public TimeSpan ShutdownGrace { get; set; } = ClaimWork.DefaultShutdownGrace;

    /// <summary>Gets or sets how long a job with an id stays after its success or cancellation. See <see cref="EnqueueOptions.IfExists"/>.</summary>
    /// <value>Default: 1 hour. From 1 s to 366 days.</value>
    public TimeSpan Retention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Gets or sets how long a failed job stays. The value of the newest host applies to all failed jobs of the queue.</summary>
    /// <value>Default: null, which means until you retry or delete it. From 1 s to 366 days.</value>
    public TimeSpan? FailedRetention { get; set; }

    /// <summary>Gets or sets whether the history keeps the arguments, the headers and the result of a job that has succeeded, up to 2 KiB.</summary>
    /// <value>Default: true. They then stay for up to 31 days. Set it to false for personal data that must not stay.</value>
    public bool KeepsArgumentsInHistory { get; set; } = true;

    /// <summary>Gets or sets the number of waiting, running and failed jobs at which the queue is full.</summary>
    /// <value>Default: 1,000,000. From 1 to 5,000,000. The memory of the managers can set a lower limit.</value>
    public int MaxJobs { get; set; } = ClaimLimits.DefaultMaxClaims;

    /// <summary>Reads these options from a configuration.</summary>
    /// <param name="section">
    /// A section whose keys are the paths of the options, such as <c>Retry:MaxRetries</c>. A time has the form <c>90s</c> or <c>00:01:30</c>,
    /// and a rate the form <c>5/1s</c>. The section can be missing.
    /// </param>
    /// <exception cref="Core.SwarmException">InvalidArgument: a key is unknown, or its value has the wrong form.</exception>
    public void Read(IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        JobQueueConfiguration.Read(section, this);
    }

    internal JobQueueOptions Copy()
    {
        var copy = (JobQueueOptions)MemberwiseClone();
        copy.Retry = Retry.Copy();
        copy.Limits = Limits.Copy();
        return copy;
    }

    internal void Validate(string queue)
    {
        ClaimArguments.CheckOption(this, queue, Limits.MaxConcurrency ?? 1, 1, int.MaxValue, "Limits.MaxConcurrency");
        ClaimArguments.CheckOption(this, queue, Limits.PerPartition ?? 1, 1, int.MaxValue, "Limits.PerPartition");
        foreach (TimeSpan delay in Retry.Delays)
        {
            ClaimArguments.CheckOption(this, queue, delay, TimeSpan.Zero, ClaimLimits.MaxDelay, "Retry.Delays");
        }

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
