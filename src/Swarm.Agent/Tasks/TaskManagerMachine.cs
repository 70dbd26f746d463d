// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Agent.Assignments;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Changes one task step by step until it has the desired state. <see cref="TaskStateMachine"/> contains the rules for task states. This
/// class adds the rules of the agent:
/// <list type="bullet">
/// <item>Each state is on disk before the next operation starts, and before the state is reported. So a task is never started twice.
/// Only RUNNING is also reported if the disk is full. Runs need fewer writes: see <see cref="TaskSupervisor.SaveAsync"/>.</item>
/// <item>A request to stop cancels the operation in progress.</item>
/// <item>A task that is no longer assigned is stopped and removed. Only then is it deleted from the state store.</item>
/// <item>Before a running task with networks is stopped, no node sends new connections to it. After its work has ended, its networks are
/// released. Errors of these steps do not change the state of the task.</item>
/// </list>
/// The owner calls <see cref="Next"/>, executes the returned step, reports the result, and calls <see cref="Next"/> again.
/// Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
internal sealed class TaskManagerMachine
{
    // The executor or the networks remove the remaining parts at the next start of the agent.
    private const int MaxRemoveAttempts = 5;

    /// <summary>The time for which a node that shuts down repeats the stop of a task whose executor does not respond: 10 s.</summary>
    internal static readonly TimeSpan MaxStopRetryTime = TimeSpan.FromSeconds(10);

    private readonly TimeSpan _retryDelay;
    private ClusterTask _task;
    private ClusterTaskStatus _status;
    private TaskDecision _decision;
    private DateTimeOffset? _notBefore;
    private AssignmentPhase _assignment;
    private ShutdownPhase _shutdown;
    private NetworkPhase _networks;

    // What the next operation waits for.
    private bool _hasController;
    private bool _needsDependencies;

    // The changes that the store and the controller have not received yet.
    private bool _savePending;
    private bool _updatePending;

    private bool _isHeld;
    private bool _isAbandoned;
    private DateTimeOffset? _unreachableSince;
    private int _removeAttempts;
    private string _volumes = "";
    private int _releaseAttempts;
    private ClusterTask? _reassigned;

    /// <summary>Creates the state machine of a task.</summary>
    /// <param name="stored">The task from the store, or a newly assigned task with a null status.</param>
    /// <param name="isStored">True if the task is already in the store.</param>
    /// <param name="retryDelay">The delay before a retry after a temporary error.</param>
    internal TaskManagerMachine(StoredTask stored, bool isStored, TimeSpan retryDelay)
    {
        _retryDelay = retryDelay;
        _task = stored.Task;
        _status = stored.Status ?? stored.Task.Status ?? new ClusterTaskStatus();
        SavedStatus = _status;
        _assignment = stored.IsAssigned ? AssignmentPhase.Assigned : AssignmentPhase.Unassigned;
        _savePending = !isStored;
        _needsDependencies = TaskDependencies.GetIds(stored.Task).Any();
        _isHeld = _status.State < TaskState.Starting && TaskSettings.IsStandalone(_task) && TaskSettings.IsHeld(_task);
        _decision = TaskStateMachine.Next(_status.State, Desired);
    }

    // The three phases are independent of each other. Each only moves forward.
    private enum AssignmentPhase
    {
        Assigned,

        /// <summary>The manager removed the assignment. The work must stop, and the controller must remove its parts.</summary>
        Unassigned,

        /// <summary>The controller has removed the parts, or has failed too often. The task is still in the store.</summary>
        Removed,
        Deleted,
    }

    private enum ShutdownPhase
    {
        None,

        /// <summary>The node shuts down. The task must stop within its grace period.</summary>
        Draining,

        /// <summary>The time for draining is over. The task must stop immediately.</summary>
        Terminating,
    }

    private enum NetworkPhase
    {
        Connected,

        /// <summary>No node sends new connections to the task.</summary>
        Drained,

        /// <summary>The connections are removed, or their removal has failed too often.</summary>
        Released,
    }

    /// <summary>The task as last assigned.</summary>
    internal ClusterTask Task => _task;

    /// <summary>The last observed status. Do not change it.</summary>
    internal ClusterTaskStatus Status => _status;

    /// <summary>The status that was last written to disk. Before the first write: the initial status.</summary>
    internal ClusterTaskStatus SavedStatus { get; private set; }

    /// <summary>True if the work of the task has ended and this is on disk.</summary>
    internal bool HasEnded => IsDeleted || (_status.State.IsTerminal() && !_savePending);

    /// <summary>
    /// True if the node can shut down: the work of the task has ended, this is on disk, and the task has no connections to networks. Also
    /// true if the task cannot be stopped.
    /// </summary>
    internal bool IsFinished => IsDeleted || _isAbandoned || (HasEnded && !HasConnections);

    /// <summary>True if the node shuts down without the end of the task, because the executor does not respond.</summary>
    internal bool IsAbandoned => _isAbandoned && !HasEnded;

    /// <summary>True if the task must stop without a grace period. This cancels a <see cref="TaskStepKind.Drain"/> step.</summary>
    internal bool IsTerminating => _shutdown == ShutdownPhase.Terminating;

    /// <summary>True if the task was deleted from the store.</summary>
    internal bool IsDeleted => _assignment == AssignmentPhase.Deleted;

    /// <summary>True if the task is no longer assigned to this node.</summary>
    internal bool IsUnassigned => _assignment != AssignmentPhase.Assigned;

    /// <summary>True if the manager or the node's shutdown requires the task to stop.</summary>
    internal bool MustStop => Desired > TaskState.Complete;

    /// <summary>True if the task cannot start until a client delivers its input.</summary>
    internal bool NeedsInput => _isHeld && !MustStop && !_status.State.IsTerminal();

    /// <summary>Lets a held task start.</summary>
    internal void InputReceived()
    {
        TaskState before = Desired;
        _isHeld = false;
        DesiredStateChanged(before);
    }

    /// <summary>
    /// Decides whether to cancel the operation in progress. A request to stop cancels every operation except the stop itself. A pending
    /// write or update cancels <see cref="TaskOperation.Wait"/>. The task keeps running, and the wait starts again afterwards.
    /// </summary>
    internal bool ShouldCancel(TaskOperation current) =>
        (current == TaskOperation.Wait && (_savePending || _updatePending))
        || (MustStop && current is TaskOperation.Prepare or TaskOperation.Start or TaskOperation.Wait)
        || (IsTerminating && current == TaskOperation.Shutdown);

    /// <summary>An executor created a controller for the task.</summary>
    internal void ControllerCreated() => _hasController = true;

    /// <summary>No executor accepts the task. The task ends with an error.</summary>
    /// <param name="reason">The error text, in one line.</param>
    internal void Reject(string reason, DateTimeOffset now)
    {
        if (!_status.State.IsTerminal())
        {
            bool started = _status.State >= TaskState.Starting;
            ApplyDecision(
                new TaskDecision(
                    started ? TaskState.Failed : TaskState.Rejected,
                    started ? "failed" : "rejected",
                    reason,
                    TaskOperation.None
                ),
                now
            );
        }
    }

    /// <summary>
    /// The agent has received a complete set of assignments. If a secret or config is still missing, the executor tries again until it arrives.
    /// </summary>
    internal void DependenciesReceived() => _needsDependencies = false;

    /// <summary>The manager assigned the task again or changed it.</summary>
    internal void Assign(ClusterTask task)
    {
        if (IsUnassigned)
        {
            // The cleanup is in progress and cannot be cancelled. The new assignment starts after it.
            _reassigned = task;
            return;
        }

        TaskState before = Desired;
        bool changed = !SameDefinition(_task, task);
        if (task.DesiredState < _task.DesiredState)
        {
            // The desired state never goes back. A lower value is outdated.
            task = task.WithDesiredState(_task.DesiredState);
        }

        if (!changed && task.DesiredState == _task.DesiredState)
        {
            return;
        }

        _savePending = true;
        _updatePending |= changed;
        _task = task;
        DesiredStateChanged(before);
    }

    /// <summary>The manager removed the assignment of the task.</summary>
    internal void Unassign()
    {
        TaskState before = Desired;
        if (!IsUnassigned)
        {
            _assignment = AssignmentPhase.Unassigned;
            _savePending = true;
        }

        _reassigned = null;
        DesiredStateChanged(before);
    }

    /// <summary>Gets whether a task uses the networks of the cluster. Networks without addresses exist on each node separately.</summary>
    internal static bool HasNetworks(ClusterTask task) =>
        task.Networks.Count > 0 && task.Networks.Any(static network => network.Addresses.Count > 0);

    /// <summary>
    /// True if the task continues when the node shuts down. The container of a user belongs to the engine, and keeps its address.
    /// </summary>
    internal bool OutlivesNode => _task.Spec?.Attachment is not null;

    /// <summary>The node shuts down and stops its tasks.</summary>
    internal void Drain()
    {
        if (!OutlivesNode && !IsDraining)
        {
            TaskState before = Desired;
            _shutdown = ShutdownPhase.Draining;
            DesiredStateChanged(before);
        }
    }

    /// <summary>Draining exceeded its timeout. Stop the task without a grace period.</summary>
    internal void Terminate()
    {
        if (OutlivesNode)
        {
            return;
        }

        Drain();
        _shutdown = ShutdownPhase.Terminating;
        if (_decision.Operation == TaskOperation.Shutdown)
        {
            _decision = _decision with { Operation = TaskOperation.Terminate };
            _notBefore = null;
        }
    }

    /// <summary>The node no longer waits for the end of the task. The next start of the node continues or removes its work.</summary>
    internal void Abandon() => _isAbandoned = true;

    /// <summary>The controller reported a change of its container or ports.</summary>
    internal void Observe(TaskRuntimeStatus runtimeStatus)
    {
        if (_status.State is TaskState.Starting or TaskState.Running)
        {
            ApplyRuntimeStatus(runtimeStatus);
        }
    }

    /// <summary>An operation ended.</summary>
    /// <param name="outcome">The result.</param>
    /// <param name="interrupted">True if it was cancelled because of <see cref="ShouldCancel"/>.</param>
    /// <param name="runtimeStatus">The container and ports after the operation.</param>
    /// <param name="exit">How a supervised task's program finished, if it has.</param>
    internal void Ended(
        in TaskOutcome outcome,
        bool interrupted,
        TaskRuntimeStatus runtimeStatus,
        DateTimeOffset now,
        TaskExit? exit = null
    )
    {
        ApplyRuntimeStatus(runtimeStatus);
        bool isUnreachable =
            IsDraining && outcome is { Kind: TaskOutcomeKind.Temporary, Operation: TaskOperation.Shutdown or TaskOperation.Terminate };
        _unreachableSince = isUnreachable ? _unreachableSince ?? now : null;
        _isAbandoned |= now - _unreachableSince >= MaxStopRetryTime;
        bool wasCancelled = interrupted && outcome.Kind == TaskOutcomeKind.Cancelled;
        TaskDecision decision = wasCancelled
            ? TaskStateMachine.Next(_status.State, Desired)
            : TaskStateMachine.After(_status.State, Desired, outcome);
        if (decision.State == TaskState.Failed && exit is not null)
        {
            decision = decision with { Message = decision.Message + TaskExits.CreateTag(exit) };
        }
        else if (decision.State == TaskState.Shutdown && TaskSettings.IsStandalone(_task) && !MayHaveBeenUsed)
        {
            decision = decision with { Message = decision.Message + TaskExits.NotStartedTag };
        }

        ApplyDecision(decision, now);
    }

    /// <summary>A <see cref="TaskStepKind.Drain"/> step ended, with or without an error.</summary>
    internal void Drained() => _networks = NetworkPhase.Drained;

    /// <summary>A <see cref="TaskStepKind.Release"/> step ended.</summary>
    /// <param name="succeeded">True if the task has no connections to networks.</param>
    internal void ReleaseEnded(bool succeeded, DateTimeOffset now)
    {
        bool isReleased = ++_releaseAttempts >= MaxRemoveAttempts || succeeded;
        _networks = isReleased ? NetworkPhase.Released : _networks;
        _notBefore = isReleased ? null : now + _retryDelay;
    }

    /// <summary>The update of the controller ended, with or without an error.</summary>
    internal void Updated() => _updatePending = false;

    /// <summary>The value of a <see cref="TaskStepKind.Save"/> step is on disk.</summary>
    internal void Saved(StoredTask saved)
    {
        SavedStatus = saved.Status ?? SavedStatus;
        _savePending = !ReferenceEquals(saved.Task, _task) || !ReferenceEquals(saved.Status, _status) || saved.IsAssigned == IsUnassigned;
    }

    /// <summary>The removal ended.</summary>
    /// <param name="succeeded">True if everything was removed.</param>
    /// <param name="isUnreachable">True if the executor does not respond. The removal is then repeated until the node shuts down.</param>
    internal void RemoveEnded(bool succeeded, DateTimeOffset now, bool isUnreachable = false)
    {
        _removeAttempts += isUnreachable && !IsDraining ? 0 : 1;
        bool isRemoved = _removeAttempts >= MaxRemoveAttempts || succeeded;
        _assignment = isRemoved ? AssignmentPhase.Removed : _assignment;
        _notBefore = isRemoved ? null : now + _retryDelay;
    }

    /// <summary>The task was deleted from the store.</summary>
    internal void Deleted() => _assignment = AssignmentPhase.Deleted;

    /// <summary>The new assignment, if the manager assigned the task again during the cleanup. Usually null.</summary>
    internal ClusterTask? AssignedAgain => _reassigned;

    /// <summary>Gets the next step.</summary>
    /// <returns>The step. Call this method again after the step.</returns>
    internal TaskStep Next(DateTimeOffset now)
    {
        while (true)
        {
            if (IsDeleted)
            {
                return new TaskStep(TaskStepKind.Done);
            }

            // States without an operation are skipped. They need no write and no report.
            if (_hasController && _decision.Operation == TaskOperation.Advance && !(_notBefore > now))
            {
                ApplyDecision(TaskStateMachine.Next(_status.State, Desired), now);
                continue;
            }

            if (_savePending)
            {
                return new TaskStep(TaskStepKind.Save, Value: new StoredTask(_task, _status, !IsUnassigned));
            }

            bool ended = _status.State.IsTerminal() || !_hasController;
            if (ended && HasConnections)
            {
                return WhenDue(TaskStepKind.Release, now);
            }

            if (IsUnassigned && ended)
            {
                return _assignment == AssignmentPhase.Removed || !_hasController
                    ? new TaskStep(TaskStepKind.Delete)
                    : WhenDue(TaskStepKind.Remove, now);
            }

            if (_updatePending && !ended)
            {
                return new TaskStep(TaskStepKind.Update, Value: new StoredTask(_task, _status, true));
            }

            if (ended || _decision.Operation == TaskOperation.None)
            {
                return new TaskStep(TaskStepKind.Wait);
            }

            if (_notBefore > now)
            {
                return new TaskStep(TaskStepKind.Wait, Until: _notBefore);
            }

            _notBefore = null;
            if (_needsDependencies && _decision.Operation is TaskOperation.Prepare or TaskOperation.Start)
            {
                return new TaskStep(TaskStepKind.Wait);
            }

            bool isStopping = _decision.Operation == TaskOperation.Shutdown && _status.State == TaskState.Running;
            return isStopping && _networks == NetworkPhase.Connected && HasNetworks(_task)
                ? new TaskStep(TaskStepKind.Drain)
                : new TaskStep(TaskStepKind.Operate, _decision.Operation);
        }
    }

    private TaskState Desired
    {
        get
        {
            if (IsUnassigned)
            {
                return TaskState.Remove;
            }

            if (IsDraining)
            {
                return Max(TaskState.Shutdown, _task.DesiredState);
            }

            return _isHeld && _task.DesiredState is TaskState.Running or TaskState.Complete ? TaskState.Ready : _task.DesiredState;
        }
    }

    private bool MayHaveBeenUsed => _status.State >= (TaskSettings.GetMaxOutput(_task) is null ? TaskState.Running : TaskState.Starting);

    private bool IsDraining => _shutdown != ShutdownPhase.None;

    private bool HasConnections => _networks != NetworkPhase.Released && HasNetworks(_task);

    private TaskStep WhenDue(TaskStepKind kind, DateTimeOffset now) =>
        _notBefore > now ? new(TaskStepKind.Wait, Until: _notBefore) : new(kind);

    private void DesiredStateChanged(TaskState before)
    {
        if (Desired != before && !_status.State.IsTerminal())
        {
            // A stop in progress continues. All other operations are decided again, without the rest of a retry delay.
            if (_decision.Operation is not (TaskOperation.Shutdown or TaskOperation.Terminate))
            {
                _decision = TaskStateMachine.Next(_status.State, Desired);
            }

            _notBefore = null;
        }
    }

    private void ApplyDecision(in TaskDecision decision, DateTimeOffset now)
    {
        bool forced = IsTerminating && decision.Operation == TaskOperation.Shutdown;
        _decision = forced ? decision with { Operation = TaskOperation.Terminate } : decision;
        _notBefore = decision.Delay > TimeSpan.Zero && !forced ? now + _retryDelay : null;
        bool moved = decision.State != _status.State;
        if (!moved && (decision.Error.Length == 0 || decision.Error == _status.Err))
        {
            return;
        }

        ClusterTaskStatus status = _status.ShallowCopy();
        status.Timestamp = Timestamp.FromDateTimeOffset(now);
        status.State = decision.State;
        status.Message = decision.Message.Length > 0 || moved ? decision.Message + _volumes : status.Message;
        status.Err = decision.Error;
        _status = status;
        _savePending = true;
    }

    private void ApplyRuntimeStatus(TaskRuntimeStatus runtimeStatus)
    {
        _volumes = runtimeStatus.Volumes ?? _volumes;
        bool sameContainer = runtimeStatus.Container is null || runtimeStatus.Container.Equals(_status.Container);
        bool samePorts = runtimeStatus.Ports is null || runtimeStatus.Ports.Equals(_status.PortStatus);
        if (sameContainer && samePorts)
        {
            return;
        }

        ClusterTaskStatus status = _status.ShallowCopy();
        status.Container = runtimeStatus.Container ?? status.Container;
        status.PortStatus = runtimeStatus.Ports ?? status.PortStatus;
        _status = status;
        _savePending = true;
    }

    private static bool SameDefinition(ClusterTask a, ClusterTask b) =>
        Equals(a.Spec, b.Spec)
        && Equals(a.Annotations, b.Annotations)
        && Equals(a.ServiceAnnotations, b.ServiceAnnotations)
        && Equals(a.Endpoint, b.Endpoint)
        && Equals(a.LogDriver, b.LogDriver)
        && a.Networks.Equals(b.Networks)
        && a.Volumes.Equals(b.Volumes)
        && a.AssignedGenericResources.Equals(b.AssignedGenericResources);

    private static TaskState Max(TaskState a, TaskState b) => a > b ? a : b;
}
