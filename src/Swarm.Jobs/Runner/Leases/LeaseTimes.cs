// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// A node's lease timings. <see cref="StopAfter"/> and <see cref="EndAfter"/> are measured from when the node sent its last successful
/// request.
/// </summary>
/// <param name="Duration">How long the leader honors a lease after a renewal.</param>
internal sealed record LeaseTimes(TimeSpan Duration)
{
    /// <summary>The shortest timings that keep work running through an election.</summary>
    public static readonly LeaseTimes Default = new(new LeaseOptions().Duration);

    /// <summary>How long a job runs before it requests the long lease.</summary>
    public static readonly TimeSpan LongRunTime = TimeSpan.FromSeconds(10);

    /// <summary>The maximum delay before retrying a failed request. Early retries use shorter delays.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>How long the thread pool can be starved before the host gives its work away.</summary>
    public static readonly TimeSpan MaxStarvation = TimeSpan.FromMinutes(3);

    /// <summary>How long the thread pool can be starved during shutdown before the host gives its work away.</summary>
    public static readonly TimeSpan MaxStarvationAtShutdown = TimeSpan.FromSeconds(5);

    /// <summary>Gets the lease duration for long-running jobs.</summary>
    public TimeSpan LongDuration { get; init; } = Duration;

    /// <summary>Gets the timings for long-running jobs.</summary>
    public LeaseTimes Long => new(LongDuration);

    /// <summary>Gets how long a renewal can go unanswered before the host also tries other managers.</summary>
    public TimeSpan HedgeDelay => Duration / 6;

    /// <summary>Gets the interval between renewals.</summary>
    public TimeSpan RenewInterval => Duration / 12;

    /// <summary>Gets how long the host keeps working without a renewal. A leader failover must fit within it.</summary>
    public TimeSpan StopAfter => Duration * 2 / 3;

    /// <summary>Gets how long assignments or reports can be stuck before the host gives up its lease.</summary>
    public TimeSpan MaxStall => Duration / 2;

    /// <summary>
    /// Gets the deadline for work to have stopped. The rest of <see cref="Duration"/> is a safety margin that tolerates 13% clock drift
    /// between the node and the leader.
    /// </summary>
    public TimeSpan EndAfter => Duration * 13 / 15;
}
