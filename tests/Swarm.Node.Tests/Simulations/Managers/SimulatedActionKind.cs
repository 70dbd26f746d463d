// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Lifecycle;

internal enum SimulatedActionKind
{
    /// <summary>The operator promotes the node. If the node is outside the cluster, it joins as a manager.</summary>
    Promote,

    /// <summary>The operator demotes the node. If the node is outside the cluster, it joins as a worker.</summary>
    Demote,

    /// <summary>The machine loses power and restarts.</summary>
    Restart,

    /// <summary>The machine loses power and restarts with a different address.</summary>
    ChangeAddress,

    /// <summary>The machine loses power, and stays off until <see cref="Heal"/> or the node's next restart.</summary>
    TurnOff,

    /// <summary>The node is cut off from all other nodes.</summary>
    Isolate,

    /// <summary>The node is cut off from one other node.</summary>
    Cut,

    /// <summary>All connections are restored, and all machines are running again.</summary>
    Heal,

    /// <summary>The node leaves the cluster and rejoins as a new node.</summary>
    JoinAgain,

    /// <summary>
    /// The machine loses power and its state directory, then restarts and joins the managers as a new node. Only a minority of managers can
    /// lose their directories at the same time.
    /// </summary>
    LoseDirectory,

    /// <summary>The operator demotes the node and removes it from the cluster, while it is still running.</summary>
    Remove,
}
