// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// The times that a node uses for its leases. <see cref="StopAfter"/> and <see cref="EndAfter"/> count from the moment at which the node
/// sent its last successful request.
/// </summary>
/// <param name="Duration">The time from a renewal to the end of a lease, for the leader.</param>
internal sealed record LeaseTimes(TimeSpan Duration)
{
    /// <summary>The shortest times with which the work continues during an election.</summary>
    public static readonly LeaseTimes Default = new(new LeaseOptions().Duration);

    /// <summary>The time after which a job asks for the long lease.</summary>
    public static readonly TimeSpan LongRunTime = TimeSpan.FromSeconds(10);

    /// <summary>The maximum time from a failed request to the next one. The first delays are shorter.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>How long the thread pool can be starved before the host gives its work away.</summary>
    public static readonly TimeSpan MaxStandstill = TimeSpan.FromMinutes(3);

    /// <summary>The same limit during shutdown.</summary>
    public static readonly TimeSpan MaxStandstillAtStop = TimeSpan.FromSeconds(5);

    /// <summary>Gets the duration of the lease for long jobs.</summary>
    public TimeSpan LongDuration { get; init; } = Duration;

    /// <summary>Gets the times for long jobs.</summary>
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
    /// Gets the time after which the work must have ended. The rest of <see cref="Duration"/> is a margin: the clocks of the node and the
    /// leader can differ by 13 % in speed.
    /// </summary>
    public TimeSpan EndAfter => Duration * 13 / 15;
}
