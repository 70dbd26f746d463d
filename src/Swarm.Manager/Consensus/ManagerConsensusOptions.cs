// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>Options for the replicated log of a manager. They are read once, when <see cref="ManagerConsensus"/> is created.</summary>
public sealed class ManagerConsensusOptions
{
    /// <summary>
    /// Options for the Raft node. <see cref="ManagerConsensus"/> sets the id, the seed and the name of the group, enables fast
    /// elections, and disables proposal forwarding.
    /// The snapshot settings apply until the cluster spec is known (<c>ClusterSpec.raft</c>).
    /// </summary>
    public RaftNodeOptions Node { get; set; } = new();

    /// <summary>Options for forwarding calls to the leader.</summary>
    public LeaderForwardingOptions Forwarding { get; set; } = new();

    /// <summary>
    /// The duration of a Raft tick if all members run this implementation. With <see cref="ReadMode.Lease"/>, this value always applies and
    /// must be equal on all managers. Range: 1 ms to 60 s. Default: 100 ms.
    /// </summary>
    public TimeSpan TickInterval { get; set; } = FailoverBudget.Tick;

    /// <summary>
    /// The duration of a Raft tick if a member runs SwarmKit, or if its software is unknown. Range: 1 ms to 60 s. Default: 1 s, as in
    /// SwarmKit.
    /// </summary>
    public TimeSpan SwarmKitTickInterval { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Checks the values.</summary>
    /// <exception cref="ArgumentException">A value is out of range. The message names the option.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Forwarding.Validate();
        OptionCheck.Range(TickInterval.TotalMilliseconds, 1, 60_000, nameof(TickInterval) + " in ms");
        OptionCheck.Range(SwarmKitTickInterval.TotalMilliseconds, 1, 60_000, nameof(SwarmKitTickInterval) + " in ms");
    }
}
