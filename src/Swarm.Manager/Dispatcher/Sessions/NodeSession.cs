// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>The session of one node. A node keeps this object during a leadership term, also while it has no session.</summary>
internal sealed class NodeSession(string nodeId)
{
    /// <summary>The id of the node.</summary>
    public string NodeId => nodeId;

    /// <summary>The id of the session. Empty if the node has none.</summary>
    public string Id { get; set; } = "";

    /// <summary>
    /// True if the node may still have a session of the previous leader. The node can then continue this session, although this manager
    /// does not know its id.
    /// </summary>
    public bool CanResume { get; set; }

    /// <summary>True if the node announced its shutdown in this session.</summary>
    public bool IsLeaving { get; set; }

    /// <summary>True from the announcement that the node restarts until it connects again.</summary>
    public bool IsRestarting { get; set; }

    /// <summary>The data that the node must not get yet. See <see cref="GossipPortWaits"/>.</summary>
    public PortWait PortWait { get; set; }

    /// <summary>The number of the open stream. 0 if there is none.</summary>
    public long Stream { get; set; }

    /// <summary>True if the stream of the session is open.</summary>
    public bool IsConnected => Stream != 0;

    /// <summary>True while a message is being written to the stream.</summary>
    public bool Busy { get; set; }

    /// <summary>True if the content of the last message has changed.</summary>
    public bool Stale { get; set; }
}

/// <summary>The data that a node gets only after the managers have opened or closed the gossip port.</summary>
internal enum PortWait
{
    /// <summary>The node does not wait.</summary>
    None,

    /// <summary>The network keys.</summary>
    Keys,

    /// <summary>Also the tasks. A Docker Engine never informs the others about containers that it started before it had the keys.</summary>
    KeysAndTasks,
}
