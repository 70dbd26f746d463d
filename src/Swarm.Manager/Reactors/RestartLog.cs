// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using NodeState = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Manager;

/// <summary>Logs, on the leader, why tasks exited or were replaced, and when nodes go down, come back or weaken isolation.</summary>
internal sealed partial class RestartLog(ILogger logger) : IReactor
{
    private bool _hasWarnedAboutDockerWorkers;

    public IReadOnlyCollection<ObjectKind> Kinds => [ObjectKind.Node, ObjectKind.Service, ObjectKind.Task];

    public Task OnStateAsync(StoreView state, CancellationToken cancellationToken)
    {
        foreach (Node node in state.All<Node>())
        {
            WarnIfDockerWorker(node);
        }

        return Task.CompletedTask;
    }

    public Task OnChangesAsync(IReadOnlyList<StoreChange> changes, StoreView state, CancellationToken cancellationToken)
    {
        foreach (StoreChange change in changes)
        {
            switch (change.Old, change.New)
            {
                case (Node old, Node node):
                    OnNode(old, node);
                    WarnIfDockerWorker(node);
                    WarnIfDataMayBeLeft(old, node, state);
                    break;
                case (Node old, null):
                    WarnIfDataMayBeLeft(old, null, state);
                    break;
                case (Service old, Service service) when old.UpdateStatus?.State != service.UpdateStatus?.State && IsReplacing(service):
                    UpdateStarted(logger, service.Spec.Annotations.Name, StatusText.WithoutTags(service.UpdateStatus!.Message));
                    break;
                case (ClusterTask old, ClusterTask task) when old.DesiredState <= TaskState.Complete && !old.ObservedState().IsTerminal():
                    OnTask(task, state);
                    break;
            }
        }

        return Task.CompletedTask;
    }

    private static bool IsReplacing(Service? service) =>
        service?.UpdateStatus?.State is UpdateStatus.Types.UpdateState.Updating or UpdateStatus.Types.UpdateState.RollbackStarted;

    private static string NameOf(Node? node) =>
        UntrustedText.Sanitize(node?.Description?.Hostname is { Length: > 0 } name ? name : node?.Id ?? "no node");

    // Returns null during an update, which is logged once per service instead.
    private static string? ExplainStop(ClusterTask task, Node? node, Service? service)
    {
        if (node is null)
        {
            return "its node was removed";
        }

        if (node.Status?.State == NodeState.Down)
        {
            return "its node is DOWN";
        }

        if (node.HasExitedWith(task))
        {
            return "its node's process exited or lost its connection";
        }

        if (node.IsLeaving())
        {
            return "its node is shutting down";
        }

        if (node.IsDrainedOrLeaving())
        {
            return "its node is drained";
        }

        if (IsReplacing(service))
        {
            return null;
        }

        return "it is moving to another node or is no longer needed there";
    }

    private void OnNode(Node old, Node node)
    {
        if (NodeInstances.HasDetectedClone(old, node))
        {
            DuplicateNodeRejected(logger, NameOf(node), old.Status?.Addr ?? "");
        }
        else if (node.Status?.State == NodeState.Down && old.Status?.State != NodeState.Down)
        {
            LogLevel level = node.Status.GetReason() == StatusReason.NodeStopping ? LogLevel.Information : LogLevel.Warning;
            string name = NameOf(node);
            NodeDown(logger, level, name, StatusText.WithoutTags(node.Status.Message));
        }
        else if (old.Status?.State == NodeState.Down && node.Status?.State != NodeState.Down)
        {
            string name = NameOf(node);
            NodeReturned(logger, name);
        }
    }

    // Once per leader, because a migrated swarm can have hundreds of them.
    private void WarnIfDockerWorker(Node node)
    {
        if (!_hasWarnedAboutDockerWorkers && node.Status?.State == NodeState.Ready && DockerWorkers.IsDockerEngine(node))
        {
            _hasWarnedAboutDockerWorkers = true;
            DockerWorkersNotIsolated(logger, NameOf(node));
        }
    }

    private void OnTask(ClusterTask task, StoreView state)
    {
        // Standalone tasks report their results to their owner, and hundreds can finish per second.
        if (TaskSettings.IsStandalone(task))
        {
            return;
        }

        TaskState observed = task.ObservedState();
        bool hasEnded = observed.IsTerminal() && (observed != TaskState.Complete || task.JobIteration is null);
        if (!hasEnded && (task.DesiredState != TaskState.Shutdown || task.NodeId.Length == 0))
        {
            return;
        }

        Node? node = state.Get<Node>(task.NodeId);
        string taskName = ObjectNaming.GetName(task);
        string nodeName = NameOf(node);
        if (hasEnded)
        {
            string reason = UntrustedText.Sanitize(
                task.Status.Err.Length > 0 ? task.Status.Err : StatusText.WithoutTags(task.Status.Message)
            );
            TaskTerminated(logger, taskName, nodeName, observed, reason);
        }
        else if (ExplainStop(task, node, state.Get<Service>(task.ServiceId)) is { } reason)
        {
            TaskStopped(logger, taskName, nodeName, reason);
        }
    }

    // A Docker Engine worker doesn't wait for the location to be recorded, so it can start a task and fail before reporting that.
    private void WarnIfDataMayBeLeft(Node old, Node? node, StoreView state)
    {
        if (node is not null && Equals(old.Status, node.Status))
        {
            return;
        }

        foreach (ClusterTask task in state.TasksByNode(old.Id))
        {
            bool isNewlyLost = !old.HasLost(task) && (node is null || node.HasLost(task));
            bool isUnreported = task.ObservedState() is < TaskState.Starting or TaskState.Orphaned && !PinnedTasks.IsPinned(task);
            if (isNewlyLost && isUnreported && state.Get<Service>(task.ServiceId) is { } service && task.HasSlotNumber(service))
            {
                WarnAboutUnrecordedVolumes(old, task, service, state);
            }
        }
    }

    private void WarnAboutUnrecordedVolumes(Node node, ClusterTask task, Service service, StoreView state)
    {
        foreach (string source in LocalVolumes.GetSources(task.Spec))
        {
            string volume = LocalVolumes.GetName(source, task, node);
            Resource? record = state.Get<Resource>(DataLocationRecords.GetId(service.Spec, task, source));
            bool isRecorded = DataLocationRecords.Read(record)?.NodeId == node.Id;
            if (!isRecorded && LocalVolumes.IsPinned(service.Spec, source) && !EngineVolumes.IsRemote(node, volume))
            {
                DataMayBeLeft(logger, NameOf(node), ObjectNaming.GetName(task), UntrustedText.Sanitize(volume));
            }
        }
    }

    [LoggerMessage(EventId = 230, Message = "Node {Node} is DOWN: {Reason}")]
    private static partial void NodeDown(ILogger logger, LogLevel level, string node, string reason);

    [LoggerMessage(EventId = 231, Level = LogLevel.Information, Message = "Node {Node} is back online")]
    private static partial void NodeReturned(ILogger logger, string node);

    [LoggerMessage(EventId = 232, Level = LogLevel.Information, Message = "Task {Task} on {Node} terminated with state {State}: {Reason}")]
    private static partial void TaskTerminated(ILogger logger, string task, string node, TaskState state, string reason);

    [LoggerMessage(EventId = 233, Level = LogLevel.Information, Message = "Stopping task {Task} on {Node} because {Reason}")]
    private static partial void TaskStopped(ILogger logger, string task, string node, string reason);

    [LoggerMessage(EventId = 234, Level = LogLevel.Information, Message = "Service {Service} is replacing its tasks: {Reason}")]
    private static partial void UpdateStarted(ILogger logger, string service, string reason);

    [LoggerMessage(
        EventId = 235,
        Level = LogLevel.Warning,
        Message = "Two machines are running as node {Node}. The one at {Address} has a copy of the node's state directory and was rejected"
    )]
    private static partial void DuplicateNodeRejected(ILogger logger, string node, string address);

    [LoggerMessage(
        EventId = 236,
        Level = LogLevel.Warning,
        Message = "The cluster has Docker Engine workers, such as {Node}. They accept packets for unencrypted networks from anyone who can "
            + "reach the data path port (UDP 4789 by default), so allow only nodes to reach it. They also let tasks on internal networks "
            + "connect to the outside if they publish a port, so run those tasks on other nodes"
    )]
    private static partial void DockerWorkersNotIsolated(ILogger logger, string node);

    [LoggerMessage(
        EventId = 237,
        Level = LogLevel.Warning,
        Message = "Node {Node} was lost before reporting whether task {Task} had started, so its replacement may start elsewhere with an "
            + "empty volume. On that machine, check whether its volume {Volume} holds data that you need"
    )]
    private static partial void DataMayBeLeft(ILogger logger, string node, string task, string volume);
}
