// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Testing.Tests.Histories;

/// <summary>Cluster-wide operator requests: limits, root rotation and rebalancing.</summary>
internal static class ClusterSteps
{
    private const int MaxHistory = 5;
    private static readonly TimeSpan TimeToEnd = TimeSpan.FromMinutes(30);

    public static IReadOnlyList<Operation> All { get; } =
    [
        new("change the history limit", 2, ChangeHistory),
        new("change the root certificate", 1, ChangeRoot),
        new("move running tasks", 5, Rebalance),
    ];

    /// <summary>Waits until no task is moving and the root rotation has completed.</summary>
    public static void End(HistoryCluster history)
    {
        history.TryCall(() => history.Client.Rebalancing.StopAsync());
        DateTimeOffset end = history.Cluster.Loop.Now + TimeToEnd;
        while (FindWork(history) is { } work)
        {
            history.Require(history.Cluster.Loop.Now < end, $"not within {TimeToEnd}: {work}");
            history.RunFor(TimeSpan.FromSeconds(5));
        }
    }

    private static string? FindWork(HistoryCluster history)
    {
        RebalanceStatus? moves = null;
        history.TryCall(async () => moves = await history.Client.Rebalancing.GetStatusAsync());
        if (moves!.InProgress.Count > 0)
        {
            return $"{moves.InProgress.Count} moves end";
        }

        if (GetCluster(history).RootCa.RootRotation is not null)
        {
            return "the new root certificate replaces the former one";
        }

        return null;
    }

    private static Cluster GetCluster(HistoryCluster history) => history.State.GetByName<Cluster>(SwarmDefaults.ClusterName)!;

    private static bool ChangeHistory(HistoryCluster history)
    {
        long limit = 1 + history.Random.Next(MaxHistory);
        Update(history, spec => (spec.Orchestration ??= new OrchestrationConfig()).TaskHistoryRetentionLimit = limit);
        return true;
    }

    private static bool ChangeRoot(HistoryCluster history)
    {
        // Rotating the root also changes the join tokens, so a node that is joining at the same time would need a new one.
        if (
            GetCluster(history).RootCa.RootRotation is not null
            || history.Cluster.Nodes.Any(static n => n.Node is not { NodeId.Length: > 0 })
        )
        {
            return false;
        }

        Update(history, static spec => (spec.CaConfig ??= new CAConfig()).ForceRotate++);
        return true;
    }

    private static void Update(HistoryCluster history, Action<ClusterSpec> change) =>
        history.TryCall(() => history.Client.Clusters.UpdateAsync(GetCluster(history).Id, change), SwarmErrorCode.OutOfSequence);

    private static bool Rebalance(HistoryCluster history)
    {
        RebalancePlan? plan = null;
        history.TryCall(async () => plan = await history.Client.Rebalancing.GetPlanAsync());
        if (plan!.Moves.Count == 0)
        {
            return false;
        }

        // Earlier moves may still be in progress.
        history.TryCall(
            () => history.Client.Rebalancing.StartAsync(plan, maxParallel: 1 + history.Random.Next(3)),
            SwarmErrorCode.FailedPrecondition
        );
        return true;
    }
}
