// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Swarm.Scheduler.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Chooses a node for data before the tasks that use it are placed. Call it in a transaction, where plugins expect to run.</summary>
internal static class NodeChoice
{
    /// <summary>Returns the first node that can run all tasks: a preferred one, or else the one with the fewest tasks.</summary>
    /// <exception cref="SwarmException">There is none (FailedPrecondition).</exception>
    public static Node Choose(
        IStoreTransaction tx,
        PlacementOptions options,
        IReadOnlyList<ClusterTask> tasks,
        IEnumerable<Node> candidates,
        IList<string> preferred,
        string stoppingTaskId = ""
    )
    {
        IEnumerable<Node> ordered = candidates
            .OrderBy(node => (uint)preferred.IndexOf(node.Id))
            .ThenBy(node => tx.TasksByNode(node.Id).Count(static task => task.HoldsResources()))
            .ThenBy(static node => node.Id, StringComparer.Ordinal);
        string? problem = null;
        foreach (Node node in ordered)
        {
            if (Check(tx, options, tasks, node, stoppingTaskId) is not { } failure)
            {
                return node;
            }

            problem ??= $"node {DataNodes.GetName(tx, node.Id)} can't run its tasks: {failure.Text}";
        }

        throw new SwarmException(SwarmErrorCode.FailedPrecondition, problem ?? "no other node is active and can hold its files");
    }

    private static PlacementFailure? Check(
        IStoreTransaction tx,
        PlacementOptions options,
        IReadOnlyList<ClusterTask> tasks,
        Node node,
        string stoppingTaskId
    )
    {
        DateTimeOffset now = tx.Now.ToDateTimeOffset();
        var placer = new TaskPlacer(new NodeSet(options)) { Objects = new ObjectReader(tx) };
        placer.Nodes.AddOrUpdateNode(node);
        foreach (ClusterTask placed in tx.TasksByNode(node.Id).Where(task => task.Id != stoppingTaskId))
        {
            placer.Nodes.AddOrUpdateTask(placed, now);
        }

        foreach (Volume volume in tx.All<Volume>())
        {
            placer.Nodes.AddOrUpdateVolume(volume);
        }

        return tasks.Select(task => placer.Check(task.WithNodeId(node.Id)).Failure).FirstOrDefault(static failure => failure is not null);
    }
}
