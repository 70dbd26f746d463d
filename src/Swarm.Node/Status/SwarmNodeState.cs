// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The cluster membership state of a <see cref="SwarmNode"/>.</summary>
public enum SwarmNodeState
{
    /// <summary>The node is not in a cluster.</summary>
    NoCluster,

    /// <summary>The node is creating a cluster.</summary>
    Creating,

    /// <summary>The node is joining a cluster or waiting to join one.</summary>
    Joining,

    /// <summary>The node is a worker.</summary>
    Worker,

    /// <summary>
    /// The node is a manager. If it cannot currently act as one, <see cref="SwarmNodeStatus.ManagerProblem"/> gives the reason.
    /// </summary>
    Manager,

    /// <summary>The node is a locked manager. It needs the unlock key to continue.</summary>
    Locked,

    /// <summary>The node is leaving its cluster.</summary>
    Leaving,

    /// <summary>The node was removed from its cluster. Its tasks keep running until it leaves or stops.</summary>
    Removed,

    /// <summary>The node belongs to a cluster but cannot start. See <see cref="SwarmNodeStatus.StateReason"/> for details.</summary>
    Failed,
}
