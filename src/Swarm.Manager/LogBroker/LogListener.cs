// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>A node that receives subscriptions.</summary>
internal sealed class LogListener(long stream, string nodeId)
{
    /// <summary>The number of the node's stream.</summary>
    public long Stream => stream;

    /// <summary>The id of the node.</summary>
    public string NodeId => nodeId;

    /// <summary>True while a message is being written.</summary>
    public bool Busy { get; set; }

    /// <summary>The ids of subscriptions whose start or end must be sent to the node.</summary>
    public InsertionOrderSet<string> PendingNotifications { get; } = new();

    /// <summary>The ids of subscriptions that the node has received and that have not ended.</summary>
    public HashSet<string> Notified { get; } = new(StringComparer.Ordinal);
}
