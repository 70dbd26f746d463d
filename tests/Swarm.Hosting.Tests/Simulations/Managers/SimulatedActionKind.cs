// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>The kind of a <see cref="SimulatedAction"/>.</summary>
internal enum SimulatedActionKind
{
    /// <summary>The operator promotes the node. If the node is outside the cluster, it joins as a manager.</summary>
    Promote,

    /// <summary>The operator demotes the node. If the node is outside the cluster, it joins as a worker.</summary>
    Demote,

    /// <summary>The machine loses its power and starts again.</summary>
    Restart,

    /// <summary>The machine loses its power and starts again with another address.</summary>
    ChangeAddress,

    /// <summary>The machine loses its power. It stays off until <see cref="Heal"/>, or until the next restart of this node.</summary>
    TurnOff,

    /// <summary>The node loses the connections to all other nodes.</summary>
    Isolate,

    /// <summary>The node loses the connection to one other node.</summary>
    Cut,

    /// <summary>All connections work again, and all machines run again.</summary>
    Heal,

    /// <summary>The node leaves the cluster and joins it again, as a new node.</summary>
    JoinAgain,

    /// <summary>
    /// The machine loses its power and its state directory. It starts again, and joins the managers as a new node. Only a minority of the
    /// managers can lose their directories at the same time.
    /// </summary>
    LoseDirectory,

    /// <summary>The operator demotes the node and removes it from the cluster, while it is still running.</summary>
    Remove,
}
