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
    private static readonly TimeSpan MaxIntroductionTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>Gets whether a node is down, or has left the cluster.</summary>
    public static bool IsDown([NotNullWhen(false)] Node? node) => node is null || node.Status?.State == NodeStatus.Types.State.Down;

    public static bool IsDrained(Node node) => node.Spec?.Availability == NodeSpec.Types.Availability.Drain;

    /// <summary>Gets whether a node is a place for data to stay.</summary>
    public static bool KeepsData(Node? node) => !IsDown(node) && !IsDrained(node) && !node.IsEphemeral() && NodeData.IsSupported(node);

    public static string GetName(IStoreReader state, string nodeId) =>
        state.Get<Node>(nodeId) is { } node ? UntrustedText.Sanitize(ObjectNaming.GetName(node)) : nodeId;

    /// <summary>Tells the user how to give up on a node that is down.</summary>
    public static string DescribeRemoval(IStoreReader state, string nodeId)
    {
        string name = GetName(state, nodeId);
        string demotion = state.Get<Node>(nodeId)?.Spec?.DesiredRole == NodeRole.Manager ? $"'swarmctl node demote {name}' and " : "";
        return $"If that machine is gone for good, run {demotion}'swarmctl node rm --force {name}' first";
    }

    /// <summary>Waits briefly for new nodes to say whether they can hold data. A host serves calls before its own node has.</summary>
    public static async Task WaitForNewNodesAsync(StoreWriter writer, TimeProvider time, CancellationToken cancellationToken)
    {
        long started = time.GetTimestamp();
        while (writer.Committed.All<Node>().Any(IsNew) && time.GetElapsedTime(started) < MaxIntroductionTime)
        {
            await Task.Delay(PollInterval, time, cancellationToken);
        }

        static bool IsNew(Node node) => !IsDown(node) && string.IsNullOrEmpty(node.Description?.Hostname);
    }
}
