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

    // The scheduler tries another node each time, which may have the image or program.
    private const int MaxAttempts = 3;

    // With a longer restart delay, further attempts would take too long to wait for.
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromSeconds(10);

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
        ClusterTask[] current = [.. tasks.Where(t => IsCurrent(t, service))];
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

        return FindProblem(task, nodes, FindRejection) ?? FindReplicaConflict(service, task, nodes);

        string? FindRejection(Node node) => rejected[node.Id].FirstOrDefault()?.Status.Err;
    }

    /// <summary>Finds a task whose replica keeps failing because of a wrong image or command, which restarts cannot fix.</summary>
    /// <param name="tasks">The service's tasks. Leave out old failures, because their cause may have been fixed since.</param>
    /// <returns>The replica's latest failed task, or null if waiting can help.</returns>
    public static ClusterTask? FindRepeatedFailure(Service service, IReadOnlyCollection<ClusterTask> tasks)
    {
        // An update handles its own failures, and may still roll back.
        if (service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.RollbackStarted)
        {
            return null;
        }

        HashSet<(ulong, string)> failing = [.. tasks.Where(IsWrongImageOrCommand).Select(SlotOf)];
        foreach (var slot in tasks.Where(t => failing.Contains(SlotOf(t)) && IsCurrent(t, service)).GroupBy(SlotOf))
        {
            ClusterTask? failed = slot.Where(static t => t.ObservedState().IsTerminal())
                .MaxBy(static t => (t.Meta?.CreatedAt.ToTime(), t.GetRestarts()));
            if (failed is null || !IsWrongImageOrCommand(failed))
            {
                continue;
            }

            // A rejected task never became ready, so a replacement that does has got past the problem.
            TaskState recovered = failed.ObservedState() == TaskState.Rejected ? TaskState.Ready : TaskState.Running;
            bool hasRecovered = slot.Any(t => t.MustRun() && t.ObservedState() >= recovered);
            bool isWanted = slot.Any(static t => t.DesiredState <= TaskState.Complete);
            if (isWanted && !hasRecovered && (failed.GetRestarts() + 1 >= MaxAttempts || failed.GetRestartDelay() > MaxRetryDelay))
            {
                return failed;
            }
        }

        return null;

        (ulong, string) SlotOf(ClusterTask task) => (task.Slot, task.HasSlotNumber(service) ? "" : task.NodeId);
    }

    /// <summary>Determines whether a task failed in a way that its node would repeat, unlike a registry outage or a crash.</summary>
    internal static bool IsWrongImageOrCommand(ClusterTask task) =>
        task.ObservedState().IsTerminal()
        && task.Status.GetReason() is StatusReason.ImageNotFound or StatusReason.ImageDenied or StatusReason.CommandNotFound;

    private static bool IsCurrent(ClusterTask task, Service service) =>
        Equals(task.SpecVersion, service.SpecVersion) || SpecNormalizer.HasCurrentWork(task, service);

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
            NodeInfo info = CreateEmpty(node);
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

    // As with a reservation that exceeds every node, only a new node would help, and nothing says that one is coming.
    private static string? FindReplicaConflict(Service service, ClusterTask task, IReadOnlyCollection<Node> nodes)
    {
        ulong replicas = service.Spec.Replicated?.Replicas ?? 0;
        bool hasHostPort = TaskDemands.HostPorts(task).Any();
        ulong perNode = hasHostPort ? 1 : task.Spec?.Placement?.MaxReplicas ?? 0;
        if (perNode == 0 || nodes.Any(static n => n.Status?.State == NodeStatus.Types.State.Unknown))
        {
            return null;
        }

        int eligible = CountEligible(task, nodes);
        if (eligible == 0 || replicas <= (UInt128)perNode * (ulong)eligible)
        {
            return null;
        }

        string available = eligible == 1 ? "only 1 node is eligible" : $"only {eligible} nodes are eligible";
        return hasHostPort
            ? $"its {replicas} replicas cannot share a host port, and {available} (add nodes, run fewer replicas, or let each pick a free "
                + "port: PublishOnHost(0, PORT), or mode=host without a published port)"
            : $"its {replicas} replicas exceed the limit of {perNode} per node, and {available} (add nodes, or raise MaxReplicasPerNode or "
                + "--replicas-max-per-node)";
    }

    private static int CountEligible(ClusterTask task, IReadOnlyCollection<Node> nodes)
    {
        // In-process work is constrained to an application version, which reaches the nodes one by one.
        if (RuntimeNames.Get(task.Spec) == RuntimeNames.InProcess)
        {
            return nodes.Count;
        }

        var context = new PlacementContext(task);
        ConstraintExpression[] selectors = Array.FindAll(context.Requirements.Constraints ?? [], static c => !c.IsCapability);
        return context.Requirements.Constraints is null
            ? 0
            : nodes.Count(n => Array.TrueForAll(selectors, c => c.Allows(n)) && FindMissing(context, CreateEmpty(n)) is null);
    }

    // Without tasks, all of the node's resources are free.
    private static NodeInfo CreateEmpty(Node node)
    {
        var info = new NodeInfo(node.Id);
        info.SetNode(node);
        return info;
    }
}
