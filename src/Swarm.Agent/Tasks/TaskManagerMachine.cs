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
/// Drives a task toward its desired state, adding these agent rules to the transitions in <see cref="TaskStateMachine"/>:
/// <list type="bullet">
/// <item>Each state is persisted before it is reported or the next operation begins, so a task never starts twice. RUNNING alone is
/// reported even if the disk is full. Runs need fewer writes; see <see cref="TaskSupervisor.SaveAsync"/>.</item>
/// <item>A stop request cancels the current operation.</item>
/// <item>An unassigned task is stopped and cleaned up before it is deleted from the state store. A workspace is deleted only if its
/// removal was requested, because a cluster that was restored to an earlier state doesn't list its newer tasks either.</item>
/// <item>Traffic is drained from a running task before it stops, and its networks are released afterward. Failures in these steps do not
/// affect its state.</item>
/// </list>
/// The owner repeatedly calls <see cref="Next"/>, executes the step and reports the result. This state machine is deterministic, uses no
/// clock or I/O, and is not thread-safe.
/// </summary>
internal sealed class TaskManagerMachine
{
    // Anything left after this many attempts is cleaned up the next time the agent starts.
    private const int MaxRemoveAttempts = 5;

    /// <summary>How long a draining node keeps trying to stop a task whose executor is unresponsive (10 seconds).</summary>
    internal static readonly TimeSpan MaxStopRetryTime = TimeSpan.FromSeconds(10);

    private readonly TimeSpan _retryDelay;
    private ClusterTask _task;
    private ClusterTaskStatus _status;
    private TaskDecision _decision;
    private DateTimeOffset? _notBefore;
    private AssignmentPhase _assignment;
    private ShutdownPhase _shutdown;
    private NetworkPhase _networks;

    // Preconditions for the next operation.
    private bool _hasController;
    private bool _needsDependencies;

    // Changes not yet passed to the store or the controller.
    private bool _savePending;
    private bool _updatePending;

    private bool _isHeld;
    private bool _isAbandoned;
    private DateTimeOffset? _unreachableSince;
    private int _removeAttempts;
    private string _volumes = "";
    private string _names = "";
    private int _releaseAttempts;
    private ClusterTask? _reassigned;

    /// <summary>Creates a state machine for a task.</summary>
    /// <param name="stored">The task from the store, or a newly assigned task with a null status.</param>
    /// <param name="isStored">True if the task is already in the store.</param>
    /// <param name="retryDelay">The retry delay for transient errors.</param>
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

    // The three phases advance independently and never move backward.
    private enum AssignmentPhase
    {
        Assigned,

        /// <summary>The task is no longer assigned and must be stopped and cleaned up.</summary>
        Unassigned,

        /// <summary>Cleanup has succeeded or exhausted its retries. The task is still in the store.</summary>
        Removed,
        Deleted,
    }

    private enum ShutdownPhase
    {
        None,

        /// <summary>The node is shutting down, and the task must stop within its grace period.</summary>
        Draining,

        /// <summary>The drain timeout has elapsed, and the task must stop immediately.</summary>
        Terminating,
    }

    private enum NetworkPhase
    {
        Connected,

        /// <summary>New connections are no longer routed to the task.</summary>
        Drained,

        /// <summary>The network attachments have been removed, or retries are exhausted.</summary>
        Released,
    }

    /// <summary>The task as last assigned.</summary>
    internal ClusterTask Task => _task;

    /// <summary>The last observed status, which must not be modified.</summary>
    internal ClusterTaskStatus Status => _status;

    /// <summary>The last persisted status, or the initial status before the first write.</summary>
    internal ClusterTaskStatus SavedStatus { get; private set; }

    /// <summary>True if the task's terminal state has been persisted.</summary>
    internal bool IsTerminalStateSaved => IsDeleted || (_status.State.IsTerminal() && !_savePending);

    /// <summary>
    /// True if the task no longer blocks node shutdown: either its terminal state is persisted and its networks are released, or it cannot
    /// be stopped.
    /// </summary>
    internal bool IsFinished => IsDeleted || _isAbandoned || (IsTerminalStateSaved && !HasConnections);

    /// <summary>True if the node has given up waiting for the task because its executor is unresponsive.</summary>
    internal bool IsAbandoned => _isAbandoned && !IsTerminalStateSaved;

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
    /// Determines whether to cancel the current operation. A stop request cancels everything except the stop itself. A pending write or
    /// update interrupts <see cref="TaskOperation.Wait"/>, which resumes afterward without affecting the task.
    /// </summary>
    internal bool ShouldCancel(TaskOperation current) =>
        (current == TaskOperation.Wait && (_savePending || _updatePending))
        || (MustStop && current is TaskOperation.Prepare or TaskOperation.Start or TaskOperation.Wait)
        || (IsTerminating && current == TaskOperation.Shutdown);

    /// <summary>Records that an executor has created the task's controller.</summary>
    internal void ControllerCreated() => _hasController = true;

    /// <summary>Marks the task as rejected, or as failed if it has already begun starting.</summary>
    /// <param name="reason">A single-line error message.</param>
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
    /// Records that a complete set of assignments has arrived. If a secret or config is still missing, the executor retries until it is
    /// available.
    /// </summary>
    internal void DependenciesReceived() => _needsDependencies = false;

    /// <summary>Applies a repeated or updated assignment from the manager.</summary>
    internal void Assign(ClusterTask task)
    {
        if (IsUnassigned)
        {
            // Cleanup cannot be canceled, so defer the new assignment until it finishes.
            _reassigned = task;
            return;
        }

        if (AllowedDomains.GetVersion(task) < AllowedDomains.GetVersion(_task))
        {
            // A manager that is behind must not reopen a network that was closed.
            task = task.Clone();
            task.ServiceAnnotations = _task.ServiceAnnotations;
        }

        TaskState before = Desired;
        bool changed = !SameDefinition(_task, task);
        if (task.DesiredState < _task.DesiredState)
        {
            // The desired state only moves forward, so a lower value is stale.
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

    /// <summary>Records that the manager has unassigned the task.</summary>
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

    /// <summary>Records that a workspace is to be deleted, even if its desired state never said so.</summary>
    internal void ReleaseFiles()
    {
        if (TaskSettings.KeepsFiles(_task))
        {
            Assign(_task.WithDesiredState(TaskState.Remove));
        }
    }

    /// <summary>Determines whether a task uses cluster networks. Networks without addresses are node-local.</summary>
    internal static bool HasNetworks(ClusterTask task) =>
        task.Networks.Count > 0 && task.Networks.Any(static network => network.Addresses.Count > 0);

    /// <summary>
    /// True for a network attachment task, which survives node shutdown so that the user's engine-managed container keeps its address.
    /// </summary>
    internal bool OutlivesNode => _task.Spec?.Attachment is not null;

    /// <summary>Requests a graceful stop because the node is shutting down.</summary>
    internal void Drain()
    {
        if (!OutlivesNode && !IsDraining)
        {
            TaskState before = Desired;
            _shutdown = ShutdownPhase.Draining;
            DesiredStateChanged(before);
        }
    }

    /// <summary>Requests an immediate stop because the drain has timed out.</summary>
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

    /// <summary>Gives up waiting for the task. The node resumes or removes it at the next startup.</summary>
    internal void Abandon() => _isAbandoned = true;

    /// <summary>Applies a container or port change reported by the controller.</summary>
    internal void Observe(TaskRuntimeStatus runtimeStatus)
    {
        if (_status.State is TaskState.Starting or TaskState.Running)
        {
            ApplyRuntimeStatus(runtimeStatus);
        }
    }

    /// <summary>Records the completion of an operation.</summary>
    /// <param name="outcome">The result.</param>
    /// <param name="interrupted">True if the operation was canceled because of <see cref="ShouldCancel"/>.</param>
    /// <param name="runtimeStatus">The container and port status after the operation.</param>
    /// <param name="exit">How a supervised task's program finished, if it has.</param>
    internal void OperationCompleted(
        in TaskOutcome outcome,
        bool interrupted,
        TaskRuntimeStatus runtimeStatus,
        DateTimeOffset now,
        TaskExit? exit = null
    )
    {
        ApplyRuntimeStatus(runtimeStatus);
        bool isUnreachable =
            outcome.Kind == TaskOutcomeKind.Temporary && outcome.Operation is TaskOperation.Shutdown or TaskOperation.Terminate;
        _unreachableSince = isUnreachable && IsDraining ? _unreachableSince ?? now : null;
        _isAbandoned |= now - _unreachableSince >= MaxStopRetryTime;

        // A run that never started has nothing to stop, so its caller need not wait for the executor to return. Removal is still retried.
        TaskOutcome effectiveOutcome = outcome;
        if (isUnreachable && _status.State < TaskState.Starting && TaskSettings.IsStandalone(_task))
        {
            effectiveOutcome = new TaskOutcome(outcome.Operation, TaskOutcomeKind.Succeeded);
        }

        bool wasCanceled = interrupted && outcome.Kind == TaskOutcomeKind.Canceled;
        TaskDecision decision = wasCanceled
            ? TaskStateMachine.Next(_status.State, Desired)
            : TaskStateMachine.After(_status.State, Desired, effectiveOutcome);

        // An unconfirmed run can turn out to have exited before it was told to stop.
        bool isUnconfirmedRun = _status.State == TaskState.Starting && MayHaveBeenUsed;
        if (decision.State == TaskState.Shutdown && isUnconfirmedRun && exit?.Outcome == TaskExit.Types.Outcome.Exited)
        {
            decision =
                exit.ExitCode == 0
                    ? new TaskDecision(TaskState.Complete, "finished", "", TaskOperation.None)
                    : new TaskDecision(TaskState.Failed, "failed", exit.Message, TaskOperation.None);
        }

        bool isUnused = !MayHaveBeenUsed || exit?.Outcome == TaskExit.Types.Outcome.FailedToStart;
        if (decision.State == TaskState.Failed && exit is not null)
        {
            decision = decision with { Message = decision.Message + TaskExits.CreateTag(exit) };
        }
        else if (decision.State == TaskState.Shutdown && TaskSettings.IsStandalone(_task) && isUnused)
        {
            decision = decision with { Message = decision.Message + TaskExits.NotStartedTag };
        }

        ApplyDecision(decision, now);
    }

    /// <summary>Records that a <see cref="TaskStepKind.Drain"/> step has completed, successfully or not.</summary>
    internal void Drained() => _networks = NetworkPhase.Drained;

    /// <summary>Records the result of a <see cref="TaskStepKind.Release"/> step.</summary>
    /// <param name="succeeded">True if all network attachments were removed.</param>
    internal void ReleaseCompleted(bool succeeded, DateTimeOffset now)
    {
        bool isReleased = ++_releaseAttempts >= MaxRemoveAttempts || succeeded;
        _networks = isReleased ? NetworkPhase.Released : _networks;
        _notBefore = isReleased ? null : now + _retryDelay;
    }

    /// <summary>Clears the pending controller update, regardless of its outcome.</summary>
    internal void Updated() => _updatePending = false;

    /// <summary>Records that a <see cref="TaskStepKind.Save"/> step has persisted its value.</summary>
    internal void Saved(StoredTask saved)
    {
        SavedStatus = saved.Status ?? SavedStatus;
        _savePending = !ReferenceEquals(saved.Task, _task) || !ReferenceEquals(saved.Status, _status) || saved.IsAssigned == IsUnassigned;
    }

    /// <summary>Records the result of a removal attempt.</summary>
    /// <param name="succeeded">True if everything was removed.</param>
    /// <param name="isUnreachable">
    /// True if the executor is unresponsive, in which case removal is retried until the node shuts down.
    /// </param>
    internal void RemoveCompleted(bool succeeded, DateTimeOffset now, bool isUnreachable = false)
    {
        _removeAttempts += isUnreachable && !IsDraining ? 0 : 1;
        bool isRemoved = _removeAttempts >= MaxRemoveAttempts || succeeded;
        _assignment = isRemoved ? AssignmentPhase.Removed : _assignment;
        _notBefore = isRemoved ? null : now + _retryDelay;
    }

    /// <summary>Records that the task has been deleted from the store.</summary>
    internal void Deleted() => _assignment = AssignmentPhase.Deleted;

    /// <summary>The new assignment if the task was reassigned during cleanup; otherwise, null.</summary>
    internal ClusterTask? Reassignment => _reassigned;

    /// <summary>Gets the next step.</summary>
    /// <returns>The step to execute before calling this method again.</returns>
    internal TaskStep Next(DateTimeOffset now)
    {
        while (true)
        {
            if (IsDeleted)
            {
                return new TaskStep(TaskStepKind.Done);
            }

            // Skip states that have no operation, without persisting or reporting them.
            if (_hasController && _decision.Operation == TaskOperation.Advance && !(_notBefore > now))
            {
                ApplyDecision(TaskStateMachine.Next(_status.State, Desired), now);
                continue;
            }

            if (MustConfirmRemoval)
            {
                ApplyDecision(new TaskDecision(TaskState.Remove, "removing", "", TaskOperation.None), now);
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
                return _assignment == AssignmentPhase.Removed || !_hasController || TaskSettings.KeepsFiles(_task)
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

            bool mustWait = _isHeld || PinnedTasks.AwaitsLocation(_task);
            return mustWait && _task.DesiredState is TaskState.Running or TaskState.Complete ? TaskState.Ready : _task.DesiredState;
        }
    }

    // The managers keep a removed workspace's task until the node has stored the request.
    private bool MustConfirmRemoval =>
        _task.DesiredState == TaskState.Remove
        && !IsUnassigned
        && _status.State.IsTerminal()
        && _status.State < TaskState.Remove
        && TaskSettings.OwnsFiles(_task);

    private bool MayHaveBeenUsed => _status.State >= (TaskSettings.GetMaxOutput(_task) is null ? TaskState.Running : TaskState.Starting);

    private bool IsDraining => _shutdown != ShutdownPhase.None;

    private bool HasConnections => _networks != NetworkPhase.Released && HasNetworks(_task);

    private TaskStep WhenDue(TaskStepKind kind, DateTimeOffset now) =>
        _notBefore > now ? new(TaskStepKind.Wait, Until: _notBefore) : new(kind);

    private void DesiredStateChanged(TaskState before)
    {
        if (Desired != before && !_status.State.IsTerminal())
        {
            // Reevaluate the next operation unless a stop is in progress, and skip any remaining retry delay.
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
        status.Message = decision.Message.Length > 0 || moved ? decision.Message + _volumes + _names : status.Message;
        status.Err = decision.Error;
        _status = status;
        _savePending = true;
    }

    private void ApplyRuntimeStatus(TaskRuntimeStatus runtimeStatus)
    {
        _volumes = runtimeStatus.Volumes ?? _volumes;
        ApplyNames(runtimeStatus.Names);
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

    // Unlike volumes, names can change while the state stays the same, because users can rename a running container.
    private void ApplyNames(string? names)
    {
        if (names is null)
        {
            return;
        }

        _names = names;
        string message = StatusText.WithoutTags(_status.Message) + names;
        if (message == _status.Message)
        {
            return;
        }

        ClusterTaskStatus status = _status.ShallowCopy();
        status.Message = message;

        // Managers order reports of the same state by timestamp, so a delayed report cannot bring back the old names.
        if (status.Timestamp.ToTime() is { } reported)
        {
            status.Timestamp = Timestamp.FromDateTimeOffset(reported.AddMilliseconds(1));
        }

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
