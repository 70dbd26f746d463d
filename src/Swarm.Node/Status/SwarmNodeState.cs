// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>The relation between a <see cref="SwarmNode"/> and its cluster.</summary>
public enum SwarmNodeState
{
    /// <summary>The node belongs to no cluster.</summary>
    NoCluster,

    /// <summary>The node is creating a cluster.</summary>
    Creating,

    /// <summary>The node is joining a cluster, or waits for it.</summary>
    Joining,

    /// <summary>The node is a worker of its cluster.</summary>
    Worker,

    /// <summary>
    /// The node is a manager of its cluster. <see cref="SwarmNodeStatus.ManagerProblem"/> says if it cannot work as one now.
    /// </summary>
    Manager,

    /// <summary>The node is a locked manager. It needs the unlock key to continue.</summary>
    Locked,

    /// <summary>The node is leaving its cluster.</summary>
    Leaving,

    /// <summary>The node was removed from its cluster. Its tasks continue until the node leaves or stops.</summary>
    Removed,

    /// <summary>The node belongs to a cluster, but it cannot start. <see cref="SwarmNodeStatus.StateReason"/> says why.</summary>
    Failed,
}
