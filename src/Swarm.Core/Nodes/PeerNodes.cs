// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Defines how the cluster state shows that a node has found its cluster with peers and a secret. Thread-safe.</summary>
/// <remarks>Such a node can join again without an operator. So the leader may give its vote to another node, and remove it.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PeerNodes
{
    /// <summary>The engine label of a peer. Its value says whether the state directory outlives the host.</summary>
    public const string Label = "swarm.ext.v1.peer";

    /// <summary>The value for a state directory that is deleted with its host.</summary>
    public const string Ephemeral = "ephemeral";

    /// <summary>The value for a state directory that lasts.</summary>
    public const string Persistent = "persistent";

    /// <summary>Gets whether a node is a peer.</summary>
    public static bool IsPeer(this Node node) => GetLabel(node) is Ephemeral or Persistent;

    /// <summary>Gets whether a node is a peer that never returns after its host has ended.</summary>
    public static bool IsEphemeral(this Node node) => GetLabel(node) == Ephemeral;

    /// <summary>Gets whether a peer has announced its stop, and still runs.</summary>
    public static bool IsHandingOver(this Node node) => node.IsPeer() && node.IsLeaving();

    /// <summary>Gets whether a node has announced that it stops or restarts, and has not returned since then.</summary>
    public static bool HasAnnouncedStop(this Node node) =>
        node.Status.GetReason() is StatusReason.NodeStopping or StatusReason.NodeRestarting;

    private static string? GetLabel(Node node) => node.Description?.Engine?.Labels.GetValueOrDefault(Label);
}
