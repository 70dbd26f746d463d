// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>
/// Keeps small low-priority tasks from starving a large one. Each waiting task holds capacity on the node where it is likely to fit
/// soonest, and <see cref="PriorityFilter"/> enforces the hold. Holds are computed only once a lower-priority task competes. This type is
/// not thread-safe.
/// </summary>
internal sealed class PriorityHolds(TaskPlacer placer, PendingGroups pending)
{
    private readonly Dictionary<TaskGroup, Hold> _holds = [];

    // Every waiting group above this priority is in _holds.
    private int _highestUnplanned = int.MinValue;
    private int _highestReleased = int.MinValue;

    /// <summary>Places holds for all waiting groups above the given priority.</summary>
    public void PlanAbove(int priority, Func<ClusterTask, Exception, bool>? trySkip)
    {
        if (priority >= _highestUnplanned)
        {
            return;
        }

        foreach (TaskGroup group in FindUnplanned(priority))
        {
            var hold = new Hold(group.First!, SelectOrSkip(group, placer.Nodes.Ready.Nodes, trySkip));
            _holds.Add(group, hold);
            foreach (NodeInfo node in hold.Nodes)
            {
                (node.AwaitedBy ??= []).Add(hold.Task);
            }
        }

        _highestUnplanned = priority;
    }

    /// <summary>Releases the holds whose tasks are gone, or that should move because nodes changed.</summary>
    public void Review(IReadOnlyCollection<string> changedNodeIds, Func<ClusterTask, Exception, bool>? trySkip)
    {
        if (_holds.Count == 0)
        {
            return;
        }

        NodeInfo[] changed = [.. changedNodeIds.Select(FindNode).OfType<NodeInfo>()];
        foreach ((TaskGroup group, Hold hold) in _holds.ToArray())
        {
            if (
                group.IsEmpty
                || group.Count < hold.Nodes.Count
                || (changedNodeIds.Count > 0 && !hold.Nodes.SetEquals(SelectOrSkip(group, hold.Nodes.Union(changed), trySkip)))
            )
            {
                Release(group);
            }
        }
    }

    /// <summary>Drops a group's hold. If the group keeps waiting, it gets a new one before a lower priority is scheduled.</summary>
    public void Release(TaskGroup group)
    {
        _highestUnplanned = Math.Max(_highestUnplanned, group.Priority);
        if (!_holds.Remove(group, out Hold? hold))
        {
            return;
        }

        foreach (NodeInfo node in hold.Nodes)
        {
            node.AwaitedBy!.Remove(hold.Task);
            _highestReleased = Math.Max(_highestReleased, group.Priority);
        }
    }

    /// <summary>Retries the groups that a released hold may have blocked. Returns false if nothing was released.</summary>
    public bool RetryBlocked()
    {
        if (_highestReleased == int.MinValue)
        {
            return false;
        }

        pending.Waiting.All.Where(g => g.Priority < _highestReleased && MayBeBlocked(g)).ToList().ForEach(pending.SetDue);
        _highestReleased = int.MinValue;
        return true;
    }

    private static bool MayBeBlocked(TaskGroup group) =>
        group.CanBeRejectedBy(PriorityFilter.PluginName) || TaskDemands.HasLocalVolumes(group.First!);

    private NodeInfo? FindNode(string id) => placer.Nodes.TryGetNode(id, out NodeInfo? node) ? node : null;

    private List<TaskGroup> FindUnplanned(int priority) =>
        [.. pending.Waiting.All.Where(g => g.Priority > priority && !_holds.ContainsKey(g)).Order()];

    private HashSet<NodeInfo> SelectOrSkip(TaskGroup group, IEnumerable<NodeInfo> nodes, Func<ClusterTask, Exception, bool>? trySkip)
    {
        try
        {
            return SelectNodes(group, nodes);
        }
        catch (Exception e) when (trySkip?.Invoke(group.First!, e) == true)
        {
            pending.Remove(group);
            return [];
        }
    }

    private HashSet<NodeInfo> SelectNodes(TaskGroup group, IEnumerable<NodeInfo> nodes)
    {
        ClusterTask task = group.First!;
        ClusterTask? holder = _holds.GetValueOrDefault(group)?.Task;
        var context = new PlacementContext(task, placer.Objects);

        // A service's own replicas never make room for it. Other replicas might, but jobs, runs and sandboxes are sure to.
        return
        [
            .. nodes
                .Where(node => node.IsReady && IsEligible(group, node) && GetShortage(context.Requirements, node) > 0)
                .Where(node => FitsBeside(node, other => IsReplica(other) && other.ServiceId == task.ServiceId))
                .OrderByDescending(node => FitsBeside(node, IsReplica))
                .ThenBy(node => node.AwaitedBy is [ClusterTask first, ..] && !ReferenceEquals(first, holder))
                .ThenBy(node => GetShortage(context.Requirements, node))
                .ThenBy(static node => node.Id, StringComparer.Ordinal)
                .Take(group.Count),
        ];

        bool FitsBeside(NodeInfo node, Func<ClusterTask, bool> stays) =>
            placer.Plugins.Filter(context, placer.Nodes.Forecast(node, stays), out _) is null;
    }

    private static bool IsReplica(ClusterTask task) => task.ServiceId.Length > 0 && task.DesiredState <= TaskState.Running;

    // The filters know nothing of preassigned nodes or local volumes.
    private static bool IsEligible(TaskGroup group, NodeInfo node)
    {
        if (group.NodeId.Length > 0)
        {
            return group.NodeId == node.Id;
        }

        ClusterTask task = group.First!;
        bool lacksData = group.Failure?.Counts is [var first, ..] && first.Reason == PlacementReason.DataNotAvailable;
        return !lacksData
            || LocalVolumes
                .GetSources(task.Spec)
                .Concat(LocalVolumes.GetReadSources(task.Spec))
                .Any(source => EngineVolumes.Has(node.Node, LocalVolumes.GetName(source, task, node.Node)) == true);
    }

    // Adds up the missing fraction of each resource, so that different units are comparable.
    private static double GetShortage(TaskRequirements task, NodeInfo node) =>
        task.Resources.Sum(resource => Math.Max(0, -(double)resource.SurplusOn(node) / (double)resource.Needed))
        + task.HostPorts.Count(port => node.IsHostPortTaken(port.Protocol, port.Port));

    private sealed record Hold(ClusterTask Task, HashSet<NodeInfo> Nodes);
}
