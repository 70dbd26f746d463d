// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// The times that a node uses for its leases. <see cref="StopAfter"/> and <see cref="EndAfter"/> count from the moment at which the node
/// sent its last successful request.
/// </summary>
/// <param name="Duration">The time from a renewal to the end of a lease, for the leader.</param>
internal sealed record LeaseTimes(TimeSpan Duration)
{
    /// <summary>The shortest times with which the work continues during an election.</summary>
    public static readonly LeaseTimes Default = new(NodeLeaseOptions.DefaultDuration);

    /// <summary>The time after which a job asks for the long lease.</summary>
    public static readonly TimeSpan LongRunTime = TimeSpan.FromSeconds(10);

    /// <summary>The maximum time from a failed request to the next one. The first delays are shorter.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Gets the duration of the lease for long jobs.</summary>
    public TimeSpan LongDuration { get; init; } = Duration;

    /// <summary>Gets the times for long jobs.</summary>
    public LeaseTimes Long => new(LongDuration);

    /// <summary>
    /// Gets the time after which a further request tries another way (a hedged request). If the leader is silent, two requests can reach this limit
    /// before <see cref="StopAfter"/>: one through a follower, and one to the leader itself.
    /// </summary>
    public TimeSpan HedgeDelay => Duration / 6;

    /// <summary>Gets the time between two requests of a node that holds a lease.</summary>
    public TimeSpan RenewInterval => Duration / 12;

    /// <summary>Gets the time after which the work must stop. Until then, the node can make attempts with different managers.</summary>
    public TimeSpan StopAfter => Duration * 2 / 3;

    /// <summary>
    /// Gets the time after which the work must have ended. The rest of <see cref="Duration"/> is a margin: the clocks of the node and the
    /// leader can differ by 13 % in speed.
    /// </summary>
    public TimeSpan EndAfter => Duration * 13 / 15;
}
