// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>What a node's state means for the data on it.</summary>
internal static class DataNodes
{
    /// <summary>Gets whether a node is down, or has left the cluster.</summary>
    public static bool IsDown([NotNullWhen(false)] Node? node) => node is null || node.Status?.State == NodeStatus.Types.State.Down;

    public static bool IsDrained(Node node) => node.Spec?.Availability == NodeSpec.Types.Availability.Drain;

    /// <summary>Gets whether a node is a place for data to stay.</summary>
    public static bool KeepsData(Node? node) => !IsDown(node) && !IsDrained(node) && !node.IsEphemeral() && NodeData.IsSupported(node);

    public static string GetName(IStoreReader state, string nodeId) =>
        state.Get<Node>(nodeId) is { } node ? UntrustedText.Sanitize(ObjectNaming.GetName(node)) : nodeId;
}
