// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Identifies peer nodes, which join their cluster using peer addresses and a shared secret. Thread-safe.</summary>
/// <remarks>Because a peer can rejoin without operator intervention, the leader may reassign its vote and remove it.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PeerNodes
{
    /// <summary>The engine label that marks a peer. Its value indicates whether the state directory outlives the host.</summary>
    public const string Label = "swarm.ext.v1.peer";

    /// <summary>The value for a state directory that is deleted with its host.</summary>
    public const string Ephemeral = "ephemeral";

    /// <summary>The value for a state directory that outlives its host.</summary>
    public const string Persistent = "persistent";

    /// <summary>Gets whether a node is a peer.</summary>
    public static bool IsPeer(this Node node) => GetLabel(node) is Ephemeral or Persistent;

    /// <summary>Gets whether a node is a peer that will never come back once its host exits.</summary>
    public static bool IsEphemeral(this Node node) => GetLabel(node) == Ephemeral;

    /// <summary>Gets whether a peer has announced its shutdown but is still running.</summary>
    public static bool IsHandingOver(this Node node) => node.IsPeer() && node.IsLeaving();

    /// <summary>Gets whether a node has announced a shutdown or restart and has not reconnected since.</summary>
    public static bool HasAnnouncedStop(this Node node) =>
        node.Status.GetReason() is StatusReason.NodeStopping or StatusReason.NodeRestarting;

    private static string? GetLabel(Node node) => node.Description?.Engine?.Labels.GetValueOrDefault(Label);
}
