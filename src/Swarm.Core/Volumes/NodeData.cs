// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>What managers and nodes agree on about snapshots, apart from their messages. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeData
{
    /// <summary>The engine label of a node that serves <c>NodeDataRequest</c>.</summary>
    public const string Label = "swarm.ext.v1.snapshots";

    /// <summary>The reason for a FailedPrecondition error when a node's copy of a layer is missing or damaged.</summary>
    public const string DamagedReason = "snapshot-damaged";

    /// <summary>The reason for an Unavailable error when a node can't read a layer from another, so that a manager must relay it.</summary>
    public const string NoPathReason = "no-direct-path";

    /// <summary>The reason for a FailedPrecondition error when a node can't leave or be removed without losing data.</summary>
    public const string LastCopyReason = "node-last-copy";

    /// <summary>Gets whether a node can take, keep and restore snapshots.</summary>
    public static bool IsSupported(Node node) => node.Description?.Engine?.Labels.ContainsKey(Label) == true;
}
