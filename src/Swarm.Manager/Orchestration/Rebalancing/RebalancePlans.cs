// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Scheduler.Internal;
using Swarm.Store;
using MountType = Swarm.Api.Mount.Types.Type;

namespace Swarm.Manager;

/// <summary>Computes which running tasks should move to another node. Thread-safe.</summary>
/// <remarks>
/// Only replicated services that use the <c>spread</c> strategy are rebalanced. Global services already run on every node, and
/// <c>binpack</c> doesn't aim for an even load.
/// </remarks>
internal static class RebalancePlans
{
    /// <summary>Creates a plan without modifying the cluster.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="serviceIds">The services to rebalance, or empty for all services.</param>
    /// <param name="maxMoves">The maximum number of moves.</param>
    /// <param name="placement">The scheduler options, including placement plugins, or null to use the defaults.</param>
    /// <param name="takesPart">
    /// For automatic plans, selects the nodes that may give up or receive tasks. Automatic plans ignore batch job tasks, which would
    /// otherwise cause other tasks to move back after every run.
    /// </param>
    /// <returns>The moves, the task count per node, and the services that can't be rebalanced.</returns>
    public static RebalancePlan Create(
        IStoreReader state,
        IReadOnlyCollection<string> serviceIds,
        int maxMoves,
        DateTimeOffset now,
        PlacementOptions? placement = null,
        Predicate<Node>? takesPart = null
    )
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(serviceIds);
        var nodes = new NodeSet(placement);
        foreach (Node node in state.All<Node>())
        {
            bool isLeftOut = takesPart is not null && NodeAvailabilityRules.AcceptsTasks(node) && !takesPart(node);
            nodes.AddOrUpdateNode(
                isLeftOut ? node.WithSpec((node.Spec ?? new NodeSpec()).WithAvailability(NodeSpec.Types.Availability.Pause)) : node
            );
        }

        foreach (Volume volume in state.All<Volume>())
        {
            nodes.AddOrUpdateVolume(volume);
        }

        foreach (ClusterTask task in state.All<ClusterTask>())
        {
            nodes.AddOrUpdateTask(task, now);
            if (takesPart is not null && task.JobIteration is not null)
            {
                nodes.SetOutgoing(task.Id, isOutgoing: true);
            }
        }

        new OutgoingTasks(nodes).Load(state);
        var plan = new RebalancePlan();
        var movable = new List<ClusterTask>();
        foreach (Service service in state.All<Service>().OrderBy(static s => s.Id, StringComparer.Ordinal))
        {
            if (service.Spec?.Replicated is null || (serviceIds.Count > 0 && !serviceIds.Contains(service.Id)))
            {
                continue;
            }

            if (FindSkipReason(service) is { } reason)
            {
                plan.ExcludedServices.Add(new ExcludedService { ServiceId = service.Id, Reason = reason });
                continue;
            }

            movable.AddRange(state.TasksByService(service.Id).Where(t => CanMove(t, service, state) && !nodes.IsOutgoing(t.Id)));
        }

        NodeTaskCount[] counts =
        [
            .. nodes
                .Nodes.Where(static n => n.IsReady)
                .OrderBy(static n => n.Id, StringComparer.Ordinal)
                .Select(static n => new NodeTaskCount { NodeId = n.Id, Before = (uint)n.ActiveTasks }),
        ];
        var placer = new TaskPlacer(nodes) { Objects = new ObjectReader(state) };
        foreach ((ClusterTask task, string toNodeId) in new RebalancePlanner(placer).Plan(movable, maxMoves, now))
        {
            plan.Moves.Add(
                new TaskMove
                {
                    TaskId = task.Id,
                    ServiceId = task.ServiceId,
                    Slot = task.Slot,
                    FromNodeId = task.NodeId,
                    ToNodeId = toNodeId,
                }
            );
        }

        foreach (NodeTaskCount count in counts)
        {
            count.After = nodes.TryGetNode(count.NodeId, out NodeInfo? node) ? (uint)node.ActiveTasks : 0;
        }

        plan.Nodes.AddRange(counts);
        return plan;
    }

    /// <summary>Gets the reason a service can't currently be rebalanced, or null if it can.</summary>
    internal static string? FindSkipReason(Service service)
    {
        string? label = RebalanceLabels.Get(service.Spec?.Annotations);
        if (label == RebalanceLabels.Never)
        {
            return $"its label {RebalanceLabels.Service} is {RebalanceLabels.Never}";
        }

        if (TaskSettings.BinPackLabel.Get(service.Spec?.Annotations) == true)
        {
            return "its placement strategy is binpack";
        }

        if (UpdateRules.IsActive(service) || UpdateRules.IsPaused(service))
        {
            return "its update has not completed";
        }

        if (
            LocalVolumes.GetSources(service.Spec?.Task).Any(source => LocalVolumes.IsPinned(service.Spec!, source))
            || LocalVolumes.GetColocatedSources(service.Spec!, service.Spec!.Task).Count > 0
        )
        {
            return "its tasks are pinned to their data";
        }

        return label != RebalanceLabels.Always && UsesFiles(service.Spec?.Task)
            ? $"its tasks use files or volumes. Set its label {RebalanceLabels.Service} to {RebalanceLabels.Always} to move them"
            : null;
    }

    /// <summary>Determines whether a task is running and up to date. Any other task is about to change anyway.</summary>
    internal static bool CanMove(ClusterTask task, Service service, IStoreReader state) =>
        task.DesiredState == TaskState.Running
        && task.ObservedState() == TaskState.Running
        && !TaskFreshness.IsDirty(task, service, state.Get<Node>(task.NodeId));

    // On another node, the new task would be missing its files or block on a cluster volume held by the old task. Anonymous volumes hold
    // only temporary files.
    private static bool UsesFiles(TaskSpec? task) =>
        ClusterVolumes.GetRequests(task).Count > 0
        || task?.Container?.Mounts.Any(static m => m.Source.Length > 0 && m.Type is not (MountType.Tmpfs or MountType.Npipe)) == true;
}
