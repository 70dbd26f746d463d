// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Dashboard.Actions;

/// <summary>Plans actions on a node without side effects.</summary>
internal sealed class NodeActions(Node node, ClusterSnapshot state)
{
    private const int MaxNames = 50;

    private readonly string _name = NodeRows.NameOf(node);
    private readonly NodeSpec _spec = node.Spec ?? new NodeSpec();

    /// <summary>Moves all tasks to other nodes.</summary>
    /// <param name="sandboxes">The cluster's runs and sandboxes.</param>
    /// <exception cref="SwarmException">The node is already drained.</exception>
    public PlannedAction Drain(params IReadOnlyList<Sandbox> sandboxes)
    {
        Require(_spec.Availability != Availability.Drain, "is already drained");
        DrainPlan plan = DrainPlan.Of([node.Id], deadline: null, state.Nodes, state.Services, state.Tasks, state.Now);
        ILookup<bool, string> canSuspend = sandboxes
            .Where(s => s.NodeId == node.Id && s.Outcome is null && s.State != SandboxState.Suspended)
            .OrderBy(static s => s.Id, StringComparer.Ordinal)
            .ToLookup(static s => s.CanSuspend, SandboxActions.NameOf);
        List<string> warnings = [.. plan.Warnings];
        if (canSuspend.Contains(false))
        {
            warnings.Add($"Stops {PhraseFormatter.List([.. canSuspend[false]], MaxNames)}.");
        }

        if (canSuspend.Contains(true))
        {
            warnings.Add($"Suspends {PhraseFormatter.List([.. canSuspend[true]], MaxNames)}.");
        }

        return Plan(
            $"Drain {_name}?",
            "Drain",
            [.. plan.Effects, $"{_name} will not receive new tasks until you activate it. Tasks still on it after one hour will stop."],
            warnings,
            _spec.WithAvailability(Availability.Drain),
            $"Draining {_name}."
        );
    }

    /// <summary>Stops new tasks from being scheduled on the node.</summary>
    /// <exception cref="SwarmException">The node is already paused.</exception>
    public PlannedAction Pause()
    {
        Require(_spec.Availability != Availability.Pause, "is already paused");
        int tasks = state.Tasks.Count(t => t.NodeId == node.Id && t.MustRun());
        string kept =
            tasks > 0 ? $"{_name} keeps its {PhraseFormatter.Count(tasks, "task")} but gets no new ones." : $"{_name} will get no tasks.";
        return Plan($"Pause {_name}?", "Pause", [kept], [], _spec.WithAvailability(Availability.Pause), $"Paused {_name}.");
    }

    /// <summary>Makes the node available for new tasks.</summary>
    /// <param name="volumes">The cluster's local volumes, which tell what tasks are waiting for this node's data.</param>
    /// <exception cref="SwarmException">The node is already active.</exception>
    public PlannedAction Activate(params IReadOnlyList<LocalVolume> volumes)
    {
        Require(_spec.Availability != Availability.Active, "is already active");
        NodeSpec spec = _spec.WithAvailability(Availability.Active);
        List<string> starts = ActivationForecast.FindStarts(node.WithSpec(spec), state, volumes);
        string[] names =
        [
            .. starts
                .CountBy(static name => name, StringComparer.Ordinal)
                .OrderBy(static group => group.Key, StringComparer.Ordinal)
                .Select(static group => $"{PhraseFormatter.Count(group.Value, "task")} of {group.Key}"),
        ];
        List<string> effects =
        [
            $"{_name} can receive new tasks.",
            names.Length > 0 ? $"Starts {PhraseFormatter.List(names, MaxNames)}." : "No task is expected to start on it now.",
            "Running containers and processes will not be moved to it.",
        ];
        effects.AddRange(
            from service in state.Services
            where service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.RollbackStarted
            where service.Spec.Global is null && starts.Contains(ServiceRows.NameOf(service))
            select $"The update of {ServiceRows.NameOf(service)} can then continue, and replace its other tasks."
        );
        List<string> warnings = [];
        if (node.Status?.State != NodeStatus.Types.State.Ready)
        {
            warnings.Add($"{_name} is not ready, so it will not receive tasks until it is back online.");
        }

        return Plan($"Activate {_name}?", "Activate", effects, warnings, spec, $"Activated {_name}.");
    }

    /// <summary>Promotes the node to manager.</summary>
    /// <exception cref="SwarmException">The node is already a manager or is being promoted.</exception>
    public PlannedAction Promote()
    {
        Require(_spec.DesiredRole != NodeRole.Manager, "is already a manager or is being promoted");
        int managers = CountManagers() + 1;
        List<string> warnings = [];
        if (managers % 2 == 0)
        {
            warnings.Add(
                $"{PhraseFormatter.Count(managers, "manager")} are no more fault tolerant than {managers - 1}. Use an odd number of managers."
            );
        }

        if (node.Status?.State != NodeStatus.Types.State.Ready)
        {
            warnings.Add($"{_name} is not ready, so it will not become a manager until it is back online.");
        }

        return Plan(
            $"Promote {_name} to manager?",
            "Promote",
            [$"{_name} will store the cluster state and can become the leader.", DescribeFaultTolerance(managers)],
            warnings,
            _spec.WithDesiredRole(NodeRole.Manager),
            $"Promoting {_name} to manager."
        );
    }

    /// <summary>Demotes the node to worker.</summary>
    /// <exception cref="SwarmException">The node is not a manager, or is the last one.</exception>
    public PlannedAction Demote()
    {
        Require(_spec.DesiredRole == NodeRole.Manager, "is not a manager");
        int managers = CountManagers() - 1;
        Require(managers > 0, "is the only manager. Promote another node first");
        List<string> warnings = [];
        if (node.ManagerStatus is { Leader: true })
        {
            warnings.Add($"{_name} is the leader. Cluster changes will wait until a new leader is elected.");
        }

        if (managers < 3)
        {
            warnings.Add("Use at least 3 managers so that the cluster can tolerate losing one.");
        }

        return Plan(
            $"Demote {_name} to worker?",
            "Demote",
            [$"{_name} will no longer store the cluster state. Its tasks keep running.", DescribeFaultTolerance(managers)],
            warnings,
            _spec.WithDesiredRole(NodeRole.Worker),
            $"Demoting {_name} to worker."
        );
    }

    private static string DescribeFaultTolerance(int managers) =>
        managers < 3
            ? $"The cluster will have {PhraseFormatter.Count(managers, "manager")}. If one fails, services cannot be changed until it is back."
            : $"The cluster will have {PhraseFormatter.Count(managers, "manager")} and needs {(managers / 2) + 1} of them for a quorum.";

    private int CountManagers() => state.Nodes.Count(static n => n.Spec?.DesiredRole == NodeRole.Manager);

    private void Require(bool holds, string problem)
    {
        if (!holds)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{_name} {problem}");
        }
    }

    private PlannedAction Plan(
        string title,
        string button,
        IReadOnlyList<string> effects,
        IReadOnlyList<string> warnings,
        NodeSpec spec,
        string result
    ) =>
        new(
            new ActionPreview(title, button, effects, warnings, [], node.Meta.Version.Index.ToString(CultureInfo.InvariantCulture)),
            new UpdateNodeRequest
            {
                NodeId = node.Id,
                NodeVersion = node.Meta.Version,
                Spec = spec,
            },
            result
        );
}
