// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>Options for a manager's replicated log. They are read once, when <see cref="ManagerConsensus"/> is created.</summary>
public sealed class ManagerConsensusOptions
{
    /// <summary>
    /// Gets or sets the Raft node options. <see cref="ManagerConsensus"/> overrides the ID, seed and group name, enables fast elections and
    /// disables proposal forwarding. The snapshot settings apply until <c>ClusterSpec.raft</c> is available.
    /// </summary>
    public RaftNodeOptions Node { get; set; } = new();

    /// <summary>Gets or sets the options for forwarding calls to the leader.</summary>
    internal LeaderForwardingOptions Forwarding { get; set; } = new();

    /// <summary>
    /// Gets or sets the Raft tick interval used when all members run this implementation, from 1 ms to 60 seconds. With
    /// <see cref="ReadMode.Lease"/>, it is always used and must be the same on every manager. The default is 100 ms.
    /// </summary>
    public TimeSpan TickInterval { get; set; } = FailoverBudget.Tick;

    /// <summary>The Raft tick interval used when any member runs SwarmKit or an unknown implementation. It matches SwarmKit's.</summary>
    internal static readonly TimeSpan SwarmKitTickInterval = TimeSpan.FromSeconds(1);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    /// <remarks>This API is intended only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Forwarding.Validate();
        OptionCheck.Range(TickInterval.TotalMilliseconds, 1, 60_000, nameof(TickInterval) + " in ms");
    }
}
