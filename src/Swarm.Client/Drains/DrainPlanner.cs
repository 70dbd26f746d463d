// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Client;

/// <summary>Builds a single <see cref="DrainPlan"/> without side effects. Not thread-safe.</summary>
internal sealed class DrainPlanner
{
    private readonly List<string> _effects = [];
    private readonly List<string> _warnings = [];
    private readonly List<string> _withoutNode = [];
    private readonly HashSet<string> _withMoves = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Node> _drained;
    private readonly ILookup<string, ClusterTask> _leaving;
    private readonly HashSet<string> _runElsewhere;
    private readonly PlacementForecast _forecast;
    private readonly TimeSpan _deadline;
    private readonly ILookup<bool, ClusterTask> _workspacesByMobility;
    private readonly string[] _otherNodes;
    private readonly bool _areOthersMoving;

    public DrainPlanner(
        IReadOnlyCollection<string> nodeIds,
        TimeSpan? deadline,
        IReadOnlyCollection<Node> nodes,
        IReadOnlyCollection<ClusterTask> tasks,
        DateTimeOffset now
    )
    {
        _drained = nodes.Where(n => nodeIds.Contains(n.Id)).ToDictionary(static n => n.Id, StringComparer.Ordinal);
        _deadline = deadline ?? _drained.Values.Min(static n => DrainRules.FindDeadline(n.Spec)) ?? DrainRules.DefaultDeadline;
        _otherNodes =
        [
            .. nodes.Where(n => !_drained.ContainsKey(n.Id) && !n.MustBeEmpty()).Select(NameText.Of).Order(StringComparer.Ordinal),
        ];
        ILookup<bool, ClusterTask> isLeaving = tasks.Where(static t => t.MustRun()).ToLookup(t => _drained.ContainsKey(t.NodeId));
        ILookup<string, Node> receivers = (
            from source in _drained.Values
            where NodeData.IsSupported(source)
            from node in nodes
            where !_drained.ContainsKey(node.Id) && node.Spec?.Availability != NodeSpec.Types.Availability.Pause
            where DrainedSnapshots.CanReceive(node, source)
            select (source.Id, node)
        ).ToLookup(static pair => pair.Id, static pair => pair.node);
        _workspacesByMobility = tasks
            .Where(t => _drained.ContainsKey(t.NodeId) && TaskSettings.KeepsFiles(t))
            .ToLookup(t => receivers[t.NodeId].Any(node => MayResumeOn(t, node)));
        _leaving = isLeaving[true].ToLookup(static t => t.ServiceId);
        _runElsewhere = [.. isLeaving[false].Where(static t => t.ObservedState() == TaskState.Running).Select(static t => t.ServiceId)];
        _areOthersMoving = isLeaving[false].Any(static t => t.IsBeingReplaced());
        _forecast = new PlacementForecast(nodes, tasks, now);
        foreach (Node node in _drained.Values)
        {
            _forecast.Drain(node, isLeaving[true].Where(t => t.NodeId == node.Id));
        }
    }

    /// <summary>Gets the volumes that leave before the drain starts, and take their tasks along.</summary>
    public DrainedVolume[] Moving { get; init; } = [];

    public DrainPlan Plan(IReadOnlyCollection<Service> services)
    {
        HashSet<string> following = [.. Moving.SelectMany(static volume => volume.Users).Select(static t => t.Id)];
        foreach (Service service in services.OrderBy(ObjectNaming.GetName, StringComparer.Ordinal))
        {
            AddService(service, [.. _leaving[service.Id].Where(t => !following.Contains(t.Id)).OrderBy(static t => t.Slot)]);
        }

        int standalone = _leaving[""].Count(static t => TaskSettings.IsStandalone(t) && !TaskSettings.IsSuspendable(t));
        if (standalone > 0)
        {
            _warnings.Add(
                $"Runs and sandboxes without SuspendWhenIdle cannot move, so {standalone} will be stopped. To let them finish, pause the node first."
            );
        }

        if (_workspacesByMobility[true].Count() is > 0 and int mobile)
        {
            _warnings.Add(
                $"Workspaces will be suspended and copied, so {mobile} will resume when next used, on any node that can run them."
                    + (Moving.Length == 0 ? " Their named volumes follow them then, unless a service uses them too." : "")
            );
        }

        if (_workspacesByMobility[false].Count() is > 0 and int stuck)
        {
            _warnings.Add(
                $"Some workspaces cannot resume on any other node, so {stuck} will be suspended and unusable until their node is active "
                    + "again."
            );
        }

        if (_withoutNode.Count > 0)
        {
            _warnings.Add($"No other node is active, so {NameText.List(_withoutNode)} cannot move. {DescribeDeadline()}");
        }
        else if (_otherNodes.Length == 0 && _areOthersMoving && _effects.Count > 0 && _deadline > TimeSpan.Zero)
        {
            _warnings.Add("No other node is active, so the tasks of an earlier drain cannot move. Nothing stops before they have.");
        }

        if (_effects.Count == 0 && _warnings.Count == 0 && following.Count == 0)
        {
            _effects.Add($"No service tasks are running on {NameText.List([.. _drained.Values.Select(NameText.Of)])}.");
        }

        if (services.Any(static s => s.Spec.Annotations.Labels.ContainsKey(GatewayLabels.Host)))
        {
            _effects.AddRange(
                from node in _drained.Values
                where node.Role == NodeRole.Manager || GatewayLabels.IsAllowedOn(node)
                select $"If {NameText.Of(node)} hosts a gateway, the gateway will keep running. Remove the node from DNS or your load "
                    + "balancer before shutting it down."
            );
        }

        return new DrainPlan(_effects, _warnings) { NodeIds = [.. _drained.Keys.OrderByDescending(_withMoves.Contains)] };
    }

    private void AddService(Service service, ClusterTask[] tasks)
    {
        var moving = new List<ClusterTask>();
        foreach (ClusterTask task in tasks)
        {
            Node node = _drained[task.NodeId];
            if (DrainRules.GetOrder(service.Spec, task, node) == DrainOrder.StopLast)
            {
                AddStop(service, task, node);
            }
            else
            {
                moving.Add(task);
                _withMoves.Add(node.Id);
            }
        }

        if (_otherNodes.Length == 0)
        {
            _withoutNode.AddRange(moving.Select(NameText.Of));
        }
        else if (moving.Count > 0)
        {
            AddMoves(service, moving);
        }
    }

    private void AddStop(Service service, ClusterTask task, Node node)
    {
        string name = NameText.Of(task);
        if (!task.HasSlotNumber(service))
        {
            _effects.Add($"{name} will stop last on {NameText.Of(node)}. It is global, so it will not be replaced.");
        }
        else if (LocalVolumes.GetPinningVolumes(service.Spec, task, node) is { Count: > 0 } volumes)
        {
            _warnings.Add(
                $"{name} will stop last and wait until you activate {NameText.Of(node)}, which holds its data in {NameText.List(volumes)}. "
                    + "To take the data along, run 'swarmctl node drain --move-data' (in C#: DrainOptions.MoveData)."
            );
        }
        else if (task.Spec?.Restart?.Condition == RestartPolicy.Types.RestartCondition.None)
        {
            _warnings.Add($"{name} will stop last and will not be replaced because its restart condition is 'none'.");
        }
        else
        {
            _warnings.Add($"{name} will stop last. If this batch job has not completed by then, it will restart on another node.");
        }
    }

    private void AddMoves(Service service, List<ClusterTask> tasks)
    {
        (IReadOnlyList<string> targets, string reason) = _forecast.Place(service, tasks.Count);
        string[] names = [.. tasks.Select(NameText.Of)];
        if (targets.Count < tasks.Count)
        {
            _warnings.Add(
                $"{NameText.List(names[targets.Count..])} cannot move to {NameText.List(_otherNodes)}: {reason}. {DescribeDeadline()}"
            );
        }

        if (targets.Count == 0)
        {
            return;
        }

        Node node = _drained[tasks[0].NodeId];
        bool startsFirst = _deadline > TimeSpan.Zero && DrainRules.GetOrder(service.Spec, tasks[0], node) == DrainOrder.StartFirst;
        string moved = NameText.List(names[..targets.Count]);
        string order = startsFirst ? "The new task starts first" : "The old task stops first";

        // Several services compete for the emptiest node, in the order in which their tasks happen to be ready.
        bool isCertain = _otherNodes.Length == 1 || _leaving.Count == 1;
        _effects.Add(
            $"{moved} will {(isCertain ? "" : "probably ")}move to {NameText.List([.. targets.Distinct().Order(StringComparer.Ordinal)])}. {order}."
        );
        if (!startsFirst && !_runElsewhere.Contains(service.Id))
        {
            _warnings.Add($"{ObjectNaming.GetName(service)} will briefly have no running tasks.");
        }

        string[] files =
        [
            .. LocalVolumes.GetSources(tasks[0].Spec).Where(source => !EngineVolumes.IsRemote(node, source)),
            .. EngineVolumes.GetAnonymous(tasks[0]),
            .. (tasks[0].Spec?.Container?.Mounts ?? []).Where(IsWritableFolder).Select(static m => m.Source),
        ];
        if (files.Length > 0)
        {
            _warnings.Add($"The files in {NameText.List(files)} will not move with {moved}.");
        }
    }

    private static bool MayResumeOn(ClusterTask workspace, Node node)
    {
        // The leader ties a restored container to its node with one more constraint, which the next restore drops.
        List<string> constraints = [.. workspace.Spec?.Placement?.Constraints ?? []];
        if (workspace.ServiceAnnotations.Labels.ContainsKey(TaskSettings.ImageLabel))
        {
            constraints.Remove("node.id==" + workspace.NodeId);
        }

        return constraints.TrueForAll(text =>
            ConstraintExpression.TryParse(text, out ConstraintExpression? constraint, out _) && constraint.Allows(node)
        );
    }

    private static bool IsWritableFolder(Mount mount) =>
        mount.Type == Mount.Types.Type.Bind && !mount.Readonly && !mount.Source.EndsWith(".sock", StringComparison.Ordinal);

    private string DescribeDeadline() =>
        _deadline == TimeSpan.Zero
            ? "Affected tasks will stop now and wait for a node."
            : $"Affected tasks will keep running until another node can take them or the {GoDuration.Describe(_deadline)} deadline expires.";
}
