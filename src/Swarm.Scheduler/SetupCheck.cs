// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler.Internal;

/// <summary>Tells work that can never run on a cluster's nodes from work that only has to wait. Has no side effects.</summary>
/// <remarks>
/// The check ignores everything that changes without anyone setting a node up differently: its load, and whether it is down or drained. If
/// a node is starting or its engine is not responding, its abilities are unknown, so the work waits. So does work whose constraints match
/// no ready node, because that is how applications wait for a node to join.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class SetupCheck
{
    private const int MaxReasons = 3;
    private const int MaxReasonLength = 400;

    /// <summary>Gets how long work waits before it is checked, so that nodes that start together can all join first.</summary>
    public static TimeSpan Delay { get; } = TimeSpan.FromSeconds(5);

    /// <summary>Explains why no node can ever run a task, and how to fix that.</summary>
    /// <returns>A one-line message, or null if waiting can help.</returns>
    public static string? FindProblem(ClusterTask task, IEnumerable<Node> nodes) => FindProblem(task, nodes, static _ => null);

    /// <summary>Explains why a service that has not converged never will on these nodes, and how to fix that.</summary>
    /// <param name="tasks">The service's tasks. Leave out old rejections, because their nodes may have been fixed since.</param>
    /// <param name="nodes">All nodes in the cluster.</param>
    /// <returns>A one-line message, or null if waiting can help.</returns>
    public static string? FindProblem(Service service, IEnumerable<ClusterTask> tasks, IReadOnlyCollection<Node> nodes)
    {
        ClusterTask[] current =
        [
            .. tasks.Where(t => Equals(t.SpecVersion, service.SpecVersion) || SpecNormalizer.HasCurrentWork(t, service)),
        ];
        ILookup<string, ClusterTask> rejected = current
            .Where(static t => t.Status.GetReason() == StatusReason.Unsupported)
            .ToLookup(static t => t.NodeId);
        ClusterTask[] waiting = Array.FindAll(current, t =>
            (t.IsActive() && t.ObservedState() < TaskState.Running) || t.Status.GetReason() == StatusReason.Unsupported
        );
        if (current.Length == 0)
        {
            // No node is eligible for a global service, or an update has not created its first task.
            return FindProblem(new ClusterTask { Spec = service.Spec.Task }, nodes);
        }

        if (service.Spec.ModeCase is ServiceSpec.ModeOneofCase.Global or ServiceSpec.ModeOneofCase.GlobalJob)
        {
            ILookup<string, Node> byId = nodes.ToLookup(static n => n.Id);
            return waiting.Select(t => FindProblem(t, byId[t.NodeId], FindRejection)).FirstOrDefault(static p => p is not null);
        }

        if (waiting.MaxBy(static t => t.Networks.Count) is not { } task)
        {
            return null;
        }

        string? replicaConflict = nodes.Count == 1 ? FindReplicaConflict(service, task) : null;
        return FindProblem(task, nodes, FindRejection) ?? replicaConflict;

        string? FindRejection(Node node) => rejected[node.Id].FirstOrDefault()?.Status.Err;
    }

    private static string? FindProblem(ClusterTask task, IEnumerable<Node> nodes, Func<Node, string?> findRejection)
    {
        var context = new PlacementContext(task);
        if (context.Requirements.Constraints is not { } constraints)
        {
            return null;
        }

        ConstraintExpression[] selectors = Array.FindAll(constraints, static c => !c.IsCapability);
        List<(string Node, string Reason)> unable = [];
        bool isAnyReady = false;
        foreach (Node node in nodes.Where(n => Array.TrueForAll(selectors, c => c.Allows(n))))
        {
            // Without tasks, all of the node's resources are free.
            var info = new NodeInfo(node.Id);
            info.SetNode(node);
            if ((FindMissing(context, info) ?? findRejection(node)) is not { } reason)
            {
                return null;
            }

            isAnyReady |= info.IsReady;
            unable.Add((ObjectNaming.GetName(node), UntrustedText.Truncate(UntrustedText.Sanitize(reason), MaxReasonLength)));
        }

        if (!isAnyReady)
        {
            return null;
        }

        IEnumerable<string> reasons = unable
            .GroupBy(static u => u.Reason, static u => u.Node)
            .OrderByDescending(static names => names.Count())
            .Take(MaxReasons)
            .Select(static names => $"{names.First()}{(names.Count() > 1 ? $" and {names.Count() - 1} more" : "")}: {names.Key}");
        return "it cannot run on " + string.Join("; or on ", reasons);
    }

    // Returns null if the node has everything that the task needs, or if that is not known yet.
    private static string? FindMissing(PlacementContext context, NodeInfo info)
    {
        Node node = info.Node;
        if (node.Description is not { } description || node.Status?.State == NodeStatus.Types.State.Unknown)
        {
            return null;
        }

        TaskRequirements needs = context.Requirements;
        IReadOnlyDictionary<string, string> labels = description.Engine?.Labels ?? [];
        string? executor = needs.Drivers.FindMissingRuntime(node)
            ?? labels.GetValueOrDefault(NodeProblems.GetSetupLabel(RuntimeNames.Get(context.Task.Spec)));
        if (executor is not null)
        {
            return executor;
        }

        // While an executor is not working, the description is incomplete or left over from an earlier start.
        if (!info.IsDescribed || info.HasProblem)
        {
            return null;
        }

        if (Array.Find(needs.Constraints!, c => c.IsCapability && !c.Matches(node)) is { } capability)
        {
            return capability.UnmetReason;
        }

        if (ReservedNodes.Excludes(node, context.Task.Spec))
        {
            return $"{info.ReservedReason} (add an unreserved node, or let the task use reserved ones: OnReservedNodes or --on-reserved-nodes)";
        }

        if (new PlatformFilter().Filter(context, info) is not null)
        {
            return $"the image does not support {description.Platform?.Os}/{description.Platform?.Architecture} (use one built for it)";
        }

        if (Array.Find(needs.Resources, r => r.SurplusOn(info) < 0) is { } resource)
        {
            return $"it reserves more {resource.Name} than the node has in total (lower the reservation, or add a larger node)";
        }

        return needs.Drivers.FindMissingDriver(node) ?? FindMissingFeature(context.Task, labels);
    }

    private static string? FindMissingFeature(ClusterTask task, IReadOnlyDictionary<string, string> labels)
    {
        if (task.Spec?.Container is null || !System.Version.TryParse(labels.GetValueOrDefault(EngineFeature.VersionLabel), out var engine))
        {
            return null;
        }

        EngineFeature? missing = EngineFeature.All.FirstOrDefault(f => engine < f.Since && f.IsUsed(task));
        return missing is null ? null : $"{missing.DescribeMissing(engine)} (upgrade Docker, or remove the setting)";
    }

    // In a cluster, more replicas than nodes is a matter of capacity. On a single machine, it is a mistake.
    private static string? FindReplicaConflict(Service service, ClusterTask task)
    {
        ulong replicas = service.Spec.Replicated?.Replicas ?? 0;
        if (replicas > 1 && TaskDemands.HostPorts(task).Any())
        {
            return $"its {replicas} replicas cannot share a host port on the only node (run one replica, or let each pick a free port: "
                + "PublishOnHost(0, PORT), or mode=host without a published port)";
        }

        ulong perNode = task.Spec?.Placement?.MaxReplicas ?? 0;
        return perNode > 0 && replicas > perNode
            ? $"its {replicas} replicas exceed the limit of {perNode} on the only node (add a node, or raise MaxReplicasPerNode or "
                + "--replicas-max-per-node)"
            : null;
    }
}
