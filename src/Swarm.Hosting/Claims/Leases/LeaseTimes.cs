// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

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

    /// <inheritdoc cref="FailoverBudget.HedgeDelay" path="/summary"/>
    public TimeSpan HedgeDelay => FailoverBudget.HedgeDelay(Duration);

    /// <inheritdoc cref="FailoverBudget.RenewInterval" path="/summary"/>
    public TimeSpan RenewInterval => FailoverBudget.RenewInterval(Duration);

    /// <inheritdoc cref="FailoverBudget.StopAfter" path="/summary"/>
    public TimeSpan StopAfter => FailoverBudget.StopAfter(Duration);

    /// <summary>Gets how long assignments or reports can be stuck before the host gives up its lease.</summary>
    public TimeSpan MaxStall => Duration / 2;

    /// <summary>
    /// Gets the time after which the work must have ended. The rest of <see cref="Duration"/> is a margin: the clocks of the node and the
    /// leader can differ by 13 % in speed.
    /// </summary>
    public TimeSpan EndAfter => Duration * 13 / 15;
}
