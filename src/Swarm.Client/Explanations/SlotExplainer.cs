// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Client;

/// <summary>Explains the state of a service's slots. Has no side effects.</summary>
/// <param name="service">The service, or null if the tasks have none.</param>
/// <param name="nodes">Explains why nodes cannot run a task.</param>
/// <param name="starts">Explains why start dependencies are not ready.</param>
internal sealed class SlotExplainer(Service? service, NodeExplainer nodes, StartExplainer starts, DateTimeOffset now)
{
    /// <summary>Determines whether a slot is still part of the service, rather than left over from a scale-down.</summary>
    /// <param name="slot">The slot's tasks, oldest first.</param>
    /// <returns>True if the slot has a task that should be running, is stopping, or has exited and will not be replaced.</returns>
    public static bool IsCurrent(List<ClusterTask> slot) =>
        slot.Exists(static t => t.DesiredState <= TaskState.Complete || !t.ObservedState().IsTerminal())
        || (ServiceFailures.TerminatedWithoutStopRequest(slot[^1]) && ServiceFailures.ExplainNoRestart(slot) is not null);

    /// <summary>Explains a slot's state.</summary>
    /// <param name="slot">The slot's tasks, oldest first. Must not be empty.</param>
    public SlotExplanation Explain(List<ClusterTask> slot)
    {
        ClusterTask task = slot.FindLast(static t => t.DesiredState <= TaskState.Complete) ?? slot[^1];
        IReadOnlyList<SlotAttempt> attempts = AttemptExplainer.Explain(slot, task, nodes);
        bool waitsForData = PendingReason.Has(task, PlacementReason.DataNotAvailable);
        IReadOnlyList<IneligibleNode> obstacles =
            task.ObservedState() == TaskState.Pending && !WaitsForVolume(task) ? nodes.Explain(task) : [];
        (string Problem, string Advice)? blocked = IsReadyToStart(task) ? starts.Find(task.Annotations.GetStartDependencies()) : null;
        (SlotCondition condition, string summary) = Describe(slot, task, obstacles, blocked?.Problem);
        int restarts = task.GetRestarts();
        if (task.IsCrashLoop(now))
        {
            condition = SlotCondition.CrashLoop;
            summary = string.Create(CultureInfo.InvariantCulture, $"was restarted {restarts} times in a row. Its newest task {summary}");
        }

        if (task.ExplainHold() is { } hold)
        {
            return new SlotExplanation(NameOf(task), task.Id, condition, hold, Since: null, obstacles, attempts, Advice: "");
        }

        Node? draining = condition == SlotCondition.Starting ? null : FindDrainingNode(slot, task);
        if (draining is not null)
        {
            summary += $". The previous task is still running on {NameText.Of(draining)}, until the drain deadline at the latest";
        }

        ClusterTask? failed = condition is SlotCondition.Running or SlotCondition.Completed
            ? null
            : slot.FindLast(static t => t.ObservedState() is TaskState.Failed or TaskState.Rejected);
        string advice = "";
        if (waitsForData)
        {
            advice = DataNotes.Advise(task);
        }
        else if (obstacles.Count > 0)
        {
            advice = Advice.For(obstacles, nodes.FindUnmetConstraints(task, obstacles));
        }
        else if (blocked?.Advice is { } blockedAdvice)
        {
            advice = blockedAdvice;
        }
        else if (failed is not null && !WaitsForVolume(task))
        {
            advice = Advice.ForFailure(failed);
        }

        if (WaitsForOldTask(slot, task, obstacles))
        {
            advice +=
                $"{(advice.Length > 0 ? ". Or stop" : "Stop")} the old task first with "
                + $"\"swarmctl service update {service!.Spec.Annotations?.Name} --update-order stop-first\" (in C#: ServiceBuilder.Update)";
        }

        if (draining is not null && advice.Length > 0)
        {
            advice +=
                $". Or stop all tasks on the node now with \"swarmctl node drain {NameText.Of(draining)} --deadline 0s\" "
                + "(in C#: Drains.StartAsync)";
        }

        // A waiting task's status timestamp resets whenever the reason changes, so use its creation time.
        DateTimeOffset? since = (condition == SlotCondition.Waiting ? task.Meta?.CreatedAt : task.Status?.Timestamp).ToTime();
        return new SlotExplanation(NameOf(task), task.Id, condition, summary, since, obstacles, attempts, advice);
    }

    /// <summary>Finds the nodes on which a global service has no task.</summary>
    /// <returns>The nodes and their reasons, or an empty list if the service is not global.</returns>
    public IReadOnlyList<IneligibleNode> ExplainMissing(IReadOnlyCollection<ClusterTask> tasks)
    {
        if (service?.Spec.ModeCase is not (ServiceSpec.ModeOneofCase.Global or ServiceSpec.ModeOneofCase.GlobalJob))
        {
            return [];
        }

        HashSet<string> used = [.. tasks.Where(static t => t.DesiredState <= TaskState.Complete).Select(static t => t.NodeId)];
        return [.. nodes.Explain(CreateNext()).Where(o => !used.Contains(o.NodeId))];
    }

    /// <summary>Gets advice for a global service that has no task on any node.</summary>
    /// <returns>The advice, or an empty string if there is none.</returns>
    public string GetAdvice(IReadOnlyList<IneligibleNode> missing) =>
        Advice.For(missing, nodes.FindUnmetConstraints(CreateNext(), missing));

    private Node? FindDrainingNode(List<ClusterTask> slot, ClusterTask newest) =>
        slot.Where(t => t.Id != newest.Id && t.MustRun())
            .Select(t => nodes.Find(t.NodeId))
            .FirstOrDefault(static n => n?.IsDraining() == true);

    private ClusterTask CreateNext() =>
        new()
        {
            ServiceId = service!.Id,
            Spec = service.Spec.Task,
            Endpoint = service.Endpoint,
        };

    // With start-first, the old task may hold something the new one needs: per-node replica capacity, a port, resources or a volume.
    private bool WaitsForOldTask(List<ClusterTask> slot, ClusterTask task, IReadOnlyList<IneligibleNode> obstacles) =>
        service?.Spec.Update?.Order == UpdateConfig.Types.UpdateOrder.StartFirst
        && service.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.Paused
        && task.ObservedState() == TaskState.Pending
        && slot.Exists(t => t.Id != task.Id && t.ObservedState() == TaskState.Running && t.DesiredState <= TaskState.Running)
        && (
            obstacles.Count == 0
                ? task.GetProblem().Length > 0
                : obstacles.Any(static o =>
                    o.Reason is PlacementReason.MaxReplicasReached or PlacementReason.HostPortInUse or PlacementReason.InsufficientResources
                )
        );

    // Other nodes can't help such a task, and the scheduler's own text has the reason.
    private static bool WaitsForVolume(ClusterTask task) =>
        PendingReason.Has(task, PlacementReason.DataNotAvailable) || PendingReason.GetSubject(task) == PendingReason.LockedVolume;

    // The task is prepared but has not been told to start.
    private static bool IsReadyToStart(ClusterTask task) =>
        task.ObservedState() == TaskState.Ready && task.DesiredState < TaskState.Running;

    private (SlotCondition Condition, string Summary) Describe(
        List<ClusterTask> slot,
        ClusterTask task,
        IReadOnlyList<IneligibleNode> obstacles,
        string? blocked
    )
    {
        string node = nodes.NameOf(task.NodeId);
        TaskState state = task.ObservedState();
        bool isBatchJob = service?.IsBatchJob() == true;
        return state switch
        {
            TaskState.Complete when isBatchJob => (SlotCondition.Completed, $"has completed on {node}"),
            _ when state.IsTerminal() => DescribeEnd(slot, task, node),
            _ when task.DesiredState > TaskState.Complete => (
                SlotCondition.Stopping,
                $"is stopping on {node}, but has not exited yet" + (ErrorOf(task) is { Length: > 0 } error ? $": {error}" : "")
            ),
            TaskState.Running => (SlotCondition.Running, $"is running on {node}"),
            TaskState.Pending => (SlotCondition.Waiting, DescribePending(task, obstacles)),
            < TaskState.Assigned => (
                SlotCondition.Waiting,
                task.GetProblem() is { Length: > 0 } reason
                    ? $"has not been assigned to a node yet: {reason}"
                    : "is new and has not been assigned to a node yet"
            ),
            _ when nodes.Find(task.NodeId) is { Status.State: not NodeStatus.Types.State.Ready } => (
                SlotCondition.Waiting,
                $"is assigned to {node}, which is not READY"
            ),
            TaskState.Ready when blocked is not null => (
                SlotCondition.Waiting,
                $"is prepared on {node}, but cannot start: it is waiting for {blocked}"
            ),
            _ when IsReadyToStart(task) => (SlotCondition.Waiting, DescribeReady(slot, task, node)),
            _ when slot.Exists(static t => t.IsBeingReplaced() && t.DesiredState <= TaskState.Running) => (
                SlotCondition.Starting,
                $"{DescribeStart(task, node)}. The previous task will keep running until then"
            ),
            _ => (SlotCondition.Starting, DescribeStart(task, node)),
        };
    }

    private static (SlotCondition Condition, string Summary) DescribeEnd(List<ClusterTask> slot, ClusterTask task, string node)
    {
        string reason = AttemptExplainer.ReasonOf(task) is { Length: > 0 } error ? $": {error}" : "";
        string end = $"{AttemptExplainer.DescribeOutcome(task)} on {node}";
        if (task.ObservedState() == TaskState.Shutdown)
        {
            bool isSuspended = TaskSettings.IsSuspendable(task) && task.DesiredState < TaskState.Remove;
            return (SlotCondition.Stopped, isSuspended ? $"{end} to suspend its workspace" : $"{end} because it is no longer needed");
        }

        if (TaskSettings.IsStandalone(task))
        {
            return (task.ObservedState() == TaskState.Complete ? SlotCondition.Completed : SlotCondition.Stopped, end + reason);
        }

        return ServiceFailures.ExplainNoRestart(slot) is { } limit
            ? (SlotCondition.Stopped, $"{end} and will not be restarted because {limit}{reason}")
            : (SlotCondition.Waiting, $"{end} and has not been replaced yet{reason}");
    }

    private string DescribePending(ClusterTask task, IReadOnlyList<IneligibleNode> obstacles)
    {
        if (WaitsForVolume(task))
        {
            return $"is waiting because {task.GetProblem()}";
        }

        int candidates = task.NodeId.Length > 0 ? 1 : nodes.Nodes.Count;
        if (candidates == 0)
        {
            return "is waiting because the cluster has no nodes";
        }

        if (obstacles.Count == candidates && candidates == 1)
        {
            return "is waiting because its only possible node cannot run it";
        }

        if (obstacles.Count == candidates)
        {
            return string.Create(CultureInfo.InvariantCulture, $"is waiting because none of the {candidates} nodes can run it");
        }

        if (task.GetProblem() is { Length: > 0 } reason)
        {
            return $"is waiting for a node: {reason}";
        }

        return "is waiting for a node";
    }

    private string DescribeReady(List<ClusterTask> slot, ClusterTask task, string node)
    {
        string ready = $"is prepared on {node}";
        IReadOnlyList<string> services = task.Annotations.GetStartDependencies();

        // Tasks on lost nodes do not hold up their replacements.
        ClusterTask[] earlier = [.. slot.Where(t => t.Id != task.Id && nodes.Find(t.NodeId)?.HasLost(t) != true)];
        if (services.Count > 0 && earlier.Length == 0)
        {
            return $"{ready} and will start after {string.Join(" and ", services)}";
        }

        if (Array.Exists(earlier, static t => t.NodeId.Length > 0 && !t.ObservedState().IsTerminal()))
        {
            // With start-first, the previous task stops only after this one starts.
            return Array.Exists(earlier, static t => t.MustRun())
                ? $"{ready} and will replace the previous task"
                : $"{ready} and will start once the previous task has stopped";
        }

        double seconds = Math.Ceiling((TaskTimes.CreatedAt(task) + task.GetRestartDelay() - now).TotalSeconds);
        return seconds > 0
            ? string.Create(CultureInfo.InvariantCulture, $"{ready} and will start in {seconds} s, after its restart delay")
            : $"{ready} and will start soon";
    }

    // An active task can have an error, because the node retries transient failures.
    private static string ErrorOf(ClusterTask task) => (task.Status?.Err ?? "").TrimEnd('.');

    private static string DescribeStart(ClusterTask task, string node) =>
        task.ObservedState() switch
        {
            _ when ErrorOf(task) is { Length: > 0 } error => $"has not started on {node} yet, and the node is retrying: {error}",
            TaskState.Assigned or TaskState.Accepted => $"is assigned to {node}, which has not started preparing it",
            TaskState.Preparing when task.Spec?.Container is { } container =>
                $"is being prepared on {node}: the node needs the image {container.Image}",
            TaskState.Preparing => $"is being prepared on {node}",
            TaskState.Starting when task.Spec?.Container?.Healthcheck is { Test.Count: > 0 } =>
                $"is starting on {node} and waiting for its health check to pass",
            _ => $"is starting on {node}",
        };

    private string NameOf(ClusterTask task)
    {
        string slot = task.HasSlotNumber(service) ? task.Slot.ToString(CultureInfo.InvariantCulture) : nodes.NameOf(task.NodeId);
        return service is null ? ObjectNaming.GetName(task) : $"{service.Spec.Annotations?.Name}.{slot}";
    }
}
