// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Client;

/// <summary>Translates object changes into events, ignoring changes that are of no interest to users. Has no side effects.</summary>
internal static class EventDescriber
{
    /// <summary>Describes a change.</summary>
    /// <param name="nodes">Node names by ID.</param>
    /// <param name="services">Services by ID, used to name their tasks.</param>
    /// <returns>The events, or an empty sequence for an initial snapshot entry or an insignificant change.</returns>
    public static IEnumerable<ClusterEvent> Describe(
        ObjectChange<IStoreObject> change,
        IReadOnlyDictionary<string, string> nodes,
        IReadOnlyDictionary<string, Service> services,
        DateTimeOffset now
    )
    {
        if (change.Kind == ObjectChangeKind.Existing)
        {
            return [];
        }

        IStoreObject o = change.Value;
        DateTimeOffset time = change.Kind == ObjectChangeKind.Removed ? now : o.Meta?.UpdatedAt.ToTime() ?? now;
        ClusterEvent first = new(time, o.Kind, "", o.Id, o.Name, "");
        first = o switch
        {
            Service => first with { Service = o.Name },
            Node => first with { Name = nodes.GetValueOrDefault(o.Id, o.Id), Node = nodes.GetValueOrDefault(o.Id, o.Id) },
            ClusterTask task => OfTask(first, task, nodes, services.GetValueOrDefault(task.ServiceId)),
            _ => first,
        };
        IEnumerable<(string Action, string Text)> found = (change.Kind, o) switch
        {
            (ObjectChangeKind.Created, Node) => [("create", "joined the cluster")],
            (ObjectChangeKind.Created, ClusterTask { Status.State: TaskState.Pending } task)
                when task.GetProblem() is { Length: > 0 } reason => [("create", "was created"), ("wait", $"is waiting: {reason}")],
            (ObjectChangeKind.Created, _) => [("create", "was created")],
            (ObjectChangeKind.Removed, ClusterTask { DesiredState: < TaskState.Remove, Status.State: >= TaskState.Complete }) =>
            [
                ("remove", "was pruned from the task history"),
            ],
            (ObjectChangeKind.Removed, _) => [("remove", "was removed")],
            (_, ClusterTask task) => OfTask((ClusterTask)change.Previous!, task, first.Node),
            (_, Service service) => OfService((Service)change.Previous!, service),
            (_, Node node) => OfNode((Node)change.Previous!, node),
            (_, Cluster cluster) => OfSpec(((Cluster)change.Previous!).Spec, cluster.Spec),
            (_, Network network) => OfSpec(((Network)change.Previous!).Spec, network.Spec),
            (_, Volume volume) => OfSpec(((Volume)change.Previous!).Spec, volume.Spec),
            (_, Secret secret) => OfSpec(((Secret)change.Previous!).Spec, secret.Spec),
            (_, Config config) => OfSpec(((Config)change.Previous!).Spec, config.Spec),
            _ => [("update", "was changed")],
        };
        return found.Select(f => first with { Action = f.Action, Text = f.Text });
    }

    private static ClusterEvent OfTask(ClusterEvent first, ClusterTask task, IReadOnlyDictionary<string, string> nodes, Service? owner)
    {
        string service = TaskSettings.IsStandalone(task) ? "" : task.ServiceAnnotations?.Name ?? "";
        string node = task.NodeId.Length == 0 ? "" : nodes.GetValueOrDefault(task.NodeId, task.NodeId);
        string slot = task.HasSlotNumber(owner) ? task.Slot.ToString(CultureInfo.InvariantCulture) : node;
        return first with { Name = service.Length == 0 ? ObjectNaming.GetName(task) : $"{service}.{slot}", Service = service, Node = node };
    }

    private static IEnumerable<(string Action, string Text)> OfSpec(object? old, object? spec) =>
        Equals(old, spec) ? [] : [("update", "has new settings")];

    private static IEnumerable<(string Action, string Text)> OfTask(ClusterTask old, ClusterTask task, string node)
    {
        TaskState state = task.ObservedState();
        string action = state.ToString().ToLowerInvariant();
        if (old.DesiredState <= TaskState.Complete && task.DesiredState > TaskState.Complete && !state.IsTerminal())
        {
            yield return ("stop", state >= TaskState.Starting ? $"is stopping on {node}" : "no longer needs a task that has not started");
        }

        if (state != old.ObservedState())
        {
            string reason = AttemptExplainer.ReasonOf(task) is { Length: > 0 } error ? ": " + error : "";
            string? text = state switch
            {
                TaskState.Assigned => $"was assigned to {node}",
                TaskState.Running => $"is running on {node}",
                TaskState.Shutdown when old.ObservedState() < TaskState.Starting => "canceled a task that had not started",
                _ when state.IsTerminal() => $"{AttemptExplainer.DescribeOutcome(task)} on {node}{reason}",
                _ => null,
            };
            if (text is not null)
            {
                yield return (action, text);
            }
        }
        else if (state < TaskState.Assigned && task.GetProblem() is { Length: > 0 } reason && reason != old.GetProblem())
        {
            yield return ("wait", $"is waiting: {reason}");
        }
    }

    private static IEnumerable<(string Action, string Text)> OfService(Service old, Service service)
    {
        if (!Equals(old.Spec, service.Spec))
        {
            bool hasScaled = Equals(old.SpecVersion, service.SpecVersion) && ScaledReplicas.FindRange(service.Spec) is not null;
            yield return (
                "update",
                hasScaled ? $"scaled from {old.Spec.Replicated?.Replicas} to {service.Spec.Replicated.Replicas}" : "has a new spec"
            );
        }

        if (service.HasWaitingCanaries() && !old.HasWaitingCanaries())
        {
            yield return ("canary-waits", "started its canaries and is waiting for promotion");
        }
        else if (old.HasActiveCanaries() && Canaries.ArePromoted(service))
        {
            yield return ("canary-promoted", "promoted its canaries");
        }

        UpdateState state = service.UpdateStatus?.State ?? UpdateState.Unknown;
        if (state != (old.UpdateStatus?.State ?? UpdateState.Unknown))
        {
            string message = StatusText.WithoutTags(service.UpdateStatus?.Message);
            (string Action, string Text)? found = state switch
            {
                UpdateState.Updating => ("update-started", "is replacing its tasks"),
                UpdateState.Completed => ("update-completed", "completed its update"),
                UpdateState.Paused => ("update-paused", $"paused its update: {message}"),
                UpdateState.RollbackStarted => ("rollback-started", $"is rolling back to its previous spec: {message}"),
                UpdateState.RollbackCompleted => ("rollback-completed", "rolled back to its previous spec"),
                UpdateState.RollbackPaused => ("rollback-paused", $"paused its rollback: {message}"),
                _ => null,
            };
            if (found is { } known)
            {
                yield return known;
            }
        }
    }

    private static IEnumerable<(string Action, string Text)> OfNode(Node old, Node node)
    {
        NodeStatus.Types.State state = node.Status?.State ?? NodeStatus.Types.State.Unknown;
        if (state != (old.Status?.State ?? NodeStatus.Types.State.Unknown))
        {
            string message = StatusText.WithoutTags(node.Status?.Message) is { Length: > 0 } text ? $" ({text})" : "";
            if (node.Status.GetReason() == StatusReason.NodeReconnecting)
            {
                message = " (connection closed; its tasks keep running)";
            }

            yield return (state.ToString().ToLowerInvariant(), $"is {state.ToString().ToUpperInvariant()}{message}");
        }

        NodeSpec.Types.Availability availability = node.Spec?.Availability ?? NodeSpec.Types.Availability.Active;
        if (availability != (old.Spec?.Availability ?? NodeSpec.Types.Availability.Active))
        {
            yield return (
                availability.ToString().ToLowerInvariant(),
                $"changed availability to {availability.ToString().ToUpperInvariant()}"
            );
        }

        if (node.Role != old.Role)
        {
            yield return node.Role == NodeRole.Manager ? ("promote", "is now a manager") : ("demote", "is now a worker");
        }

        if (node.ManagerStatus?.Leader == true && old.ManagerStatus?.Leader != true)
        {
            yield return ("lead", "is now the leader");
        }

        string problem = node.GetProblem();
        if (problem != old.GetProblem())
        {
            yield return ("problem", problem.Length > 0 ? $"reported a problem: {problem}" : "recovered");
        }

        if (!Equals(DrainRules.GetUserAnnotations(old), DrainRules.GetUserAnnotations(node)))
        {
            yield return ("update", "has new labels");
        }
    }
}
