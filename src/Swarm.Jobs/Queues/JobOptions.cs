// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Swarm.Jobs;

/// <summary>Options for a job kind. Each host reads its own at startup. Not thread-safe.</summary>
/// <remarks>These are named options, keyed by the case-insensitive kind. The unnamed instance supplies defaults for all kinds.</remarks>
public sealed class JobOptions
{
    /// <summary>Gets or sets the queue whose concurrency and limits this kind shares. Changing it also moves waiting jobs.</summary>
    /// <value>Default: <see cref="JobQueueOptions.DefaultName"/>. Declare any other queue with <c>AddJobQueue</c>. Case is ignored.</value>
    public string Queue { get; set; } = JobQueueOptions.DefaultName;

    /// <summary>Gets or sets this kind's previous names. Jobs stored under them still reach its handler and failure handler.</summary>
    /// <value>Default: empty. Startup fails if a name is invalid or already in use.</value>
    /// <remarks>Those jobs keep their ids. Unique keys and group order hold across all names.</remarks>
    public IReadOnlyList<string> FormerNames { get; set; } = [];

    /// <summary>Gets or sets how many jobs of this kind can run at once in the cluster, including those under its former names.</summary>
    /// <value>Default: null, which means no limit. At least 1. If hosts disagree, the lowest limit applies.</value>
    /// <remarks>The queue's concurrency and limits still apply. A kind at its limit does not block other kinds.</remarks>
    public int? MaxConcurrency { get; set; }

    /// <summary>Gets or sets the priority of jobs and schedules that do not specify one.</summary>
    /// <value>Default: 0. From -1,000 to 1,000; higher priorities start first. Failure handlers always run at priority 0.</value>
    /// <remarks>The process that enqueues the job or sets the schedule applies it, so set it on senders too.</remarks>
    public int Priority { get; set; }

    /// <summary>Gets the retry options for failed attempts.</summary>
    public JobRetryOptions Retry { get; private set; } = new();

    /// <summary>
    /// Gets or sets whether each handler starts on a dedicated thread. Enable this to keep synchronous handlers from starving the thread
    /// pool.
    /// </summary>
    /// <value>Default: false. A handler continues on the thread pool after the first <c>await</c> that yields.</value>
    public bool UseDedicatedThreads { get; set; }

    /// <summary>Gets or sets how long an attempt can run before its token is canceled, excluding process pauses.</summary>
    /// <value>Default: null, which means no timeout. From 1 ms to 30 days.</value>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Gets or sets how long running jobs have to finish during host shutdown before their tokens are canceled.</summary>
    /// <value>
    /// Default: 5 s. From 0 to 30 days. Capped at the host's <c>ShutdownTimeout</c> minus 10 s, or at half that timeout if it is under 20
    /// s.
    /// </value>
    public TimeSpan ShutdownGrace { get; set; } = ClaimWork.DefaultShutdownGrace;

    /// <summary>Gets or sets how long a job with a unique key is retained after it succeeds or is canceled.</summary>
    /// <value>Default: 1 hour. From 1 s to 366 days.</value>
    public TimeSpan Retention { get; set; } = TimeSpan.FromHours(1);

    /// <summary>Gets or sets how long failed jobs are retained. The newest host's value applies to all failed jobs of this kind.</summary>
    /// <value>Default: null, which keeps them until they are retried or deleted. From 1 s to 366 days.</value>
    public TimeSpan? FailedRetention { get; set; }

    /// <summary>
    /// Gets or sets whether the history keeps a successful job's arguments, headers and result, if they total at most 2 KiB.
    /// </summary>
    /// <value>Default: true, which keeps them for up to 31 days. Set to false for personal data that must not be retained.</value>
    public bool KeepArgumentsInHistory { get; set; } = true;

    /// <summary>Gets or sets the maximum number of waiting, running and failed jobs of this kind. Further jobs are rejected.</summary>
    /// <value>Default: 1,000,000. From 1 to 5,000,000. <see cref="LeaseOptions.MaxStorageBytes"/> may be reached first.</value>
    public int MaxJobs { get; set; } = ClaimLimits.DefaultMaxClaims;

    /// <summary>Binds these options from configuration.</summary>
    /// <param name="section">
    /// A section whose keys are option paths, such as <c>Retry:MaxRetries</c>. Durations are written as <c>90s</c> or <c>00:01:30</c>. The
    /// section can be missing.
    /// </param>
    /// <exception cref="Core.SwarmException">InvalidArgument: a key is unknown or a value is malformed.</exception>
    public void Bind(IConfiguration section)
    {
        ArgumentNullException.ThrowIfNull(section);
        JobConfiguration.Bind(section, this);
    }

    internal JobOptions Copy()
    {
        var copy = (JobOptions)MemberwiseClone();
        copy.Retry = Retry.Copy();
        copy.FormerNames = [.. FormerNames ?? []];
        return copy;
    }

    internal void Validate(string kind)
    {
        foreach (string name in FormerNames)
        {
            if (!ClaimIds.IsValidName(WorkKind.Job, name ?? ""))
            {
                string problem = $"JobOptions.FormerNames of '{kind}' contains '{name}'. Use {ClaimIds.DescribeValidNames(WorkKind.Job)}.";
                throw new OptionsValidationException(kind, typeof(JobOptions), [problem]);
            }
        }

        foreach (TimeSpan delay in Retry.Delays)
        {
            ClaimArguments.CheckOption(this, kind, delay, TimeSpan.Zero, ClaimLimits.MaxDelay, "Retry.Delays");
        }

        ClaimArguments.CheckOption(this, kind, Retry.MaxRetries, 0, int.MaxValue);
        ClaimArguments.CheckOption(this, kind, Retry.Delay, TimeSpan.Zero, ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, kind, Retry.MaxDelay, Retry.Delay, ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, kind, ShutdownGrace, TimeSpan.Zero, ClaimArguments.MaxTimeout);
        ClaimArguments.CheckOption(this, kind, Retention, TimeSpan.FromSeconds(1), ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, kind, MaxJobs, 1, ClaimLimits.MaxClaims);
        ClaimArguments.CheckOption(this, kind, MaxConcurrency ?? 1, 1, int.MaxValue, nameof(MaxConcurrency));
        ClaimArguments.CheckOption(this, kind, Priority, -ClaimLimits.MaxPriority, ClaimLimits.MaxPriority);
        if (FailedRetention is { } failed)
        {
            ClaimArguments.CheckOption(this, kind, failed, TimeSpan.FromSeconds(1), ClaimLimits.MaxDelay, nameof(FailedRetention));
        }

        if (Timeout is { } timeout)
        {
            ClaimArguments.CheckOption(this, kind, timeout, TimeSpan.FromMilliseconds(1), ClaimArguments.MaxTimeout, nameof(Timeout));
        }
    }
}
