// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Assignments;
using Swarm.Agent.Internal;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Tasks;

/// <summary>Tracks the node's tasks, each with its <see cref="TaskRunner"/>. Runs only in the agent's mailbox.</summary>
internal sealed partial class TaskSet
{
    private readonly SwarmAgentOptions _options;
    private readonly IReadOnlyList<MonitoredExecutor> _executors;
    private readonly NodeDependencies _dependencies;
    private readonly StateWriter _writer;
    private readonly Mailbox _mailbox;
    private readonly ExecutorMailboxes _executorMailboxes;
    private readonly ILogger _logger;
    private readonly SortedDictionary<string, TaskRunner> _runners = new(StringComparer.Ordinal);
    private readonly TaskCounts _counts = new();
    private readonly Dictionary<string, NodeSandbox> _sandboxes = new(StringComparer.Ordinal);
    private bool _dependenciesReceived;
    private bool _draining;

    internal TaskSet(
        SwarmAgentOptions options,
        IReadOnlyList<MonitoredExecutor> executors,
        NodeDependencies dependencies,
        StateWriter writer,
        Mailbox mailbox,
        ExecutorMailboxes executorMailboxes,
        ILogger logger
    )
    {
        _options = options;
        _executors = executors;
        _dependencies = dependencies;
        _writer = writer;
        _mailbox = mailbox;
        _executorMailboxes = executorMailboxes;
        _logger = logger;
        writer.TaskBlocked += ReportWaiting;
    }

    /// <summary>Raised when a task's status is persisted and ready to report, or when a failing write blocks the task.</summary>
    internal event Action<string, ClusterTaskStatus>? StatusSaved;

    /// <summary>Raised when the manager assigns a new task to the node.</summary>
    internal event Action<ClusterTask>? Added;

    /// <summary>Raised when a task is unassigned and its status should no longer be reported.</summary>
    internal event Action<string>? Removed;

    /// <summary>Raised with a task's ID when the node has forgotten a task that owned files.</summary>
    internal event Action<string>? WorkspaceDeleted;

    /// <summary>
    /// Determines whether an executor can accept a task, which waits otherwise. Call <see cref="ContinueWaiting"/> when the result changes.
    /// </summary>
    internal Func<MonitoredExecutor, ClusterTask, bool> IsExecutorReady { get; init; } = static (_, _) => true;

    /// <summary>Called after a task's terminal state has been persisted.</summary>
    internal Action TaskFinished { get; init; } = static () => { };

    /// <summary>An error message if tasks that may still be running have no executor on this node; otherwise, an empty string.</summary>
    internal string Problem { get; private set; } = "";

    /// <summary>The number of tasks by state. Thread-safe.</summary>
    internal IReadOnlyDictionary<TaskState, int> Counts => _counts.Read();

    /// <summary>The tasks assigned to this node, ordered by ID.</summary>
    internal IEnumerable<ClusterTask> Assigned =>
        _runners.Values.Where(static runner => !runner.Machine.IsUnassigned).Select(static runner => runner.Machine.Task);

    /// <summary>The running tasks, ordered by ID.</summary>
    internal IEnumerable<TaskRunner> Running => _runners.Values.Where(static runner => runner.Machine.Status.State == TaskState.Running);

    /// <summary>Gets all tasks with their last observed statuses, ordered by ID, including those still being cleaned up.</summary>
    internal IReadOnlyList<StoredTask> Snapshot() =>
        [
            .. _runners.Values.Select(static runner => new StoredTask(
                runner.Machine.Task,
                runner.Machine.Status,
                !runner.Machine.IsUnassigned
            )),
        ];

    internal TaskRunner? Find(string taskId) => _runners.GetValueOrDefault(taskId);

    /// <summary>Gets the sandbox whose container a task has created.</summary>
    /// <exception cref="SwarmException">The task is gone (NotFound), or may not have arrived yet (Unavailable).</exception>
    internal NodeSandbox GetSandbox(string taskId) =>
        _sandboxes.GetValueOrDefault(taskId)
        ?? throw (
            _dependenciesReceived
                ? TaskChannel.TaskGone(taskId)
                : new SwarmException(SwarmErrorCode.Unavailable, "the node has not received its tasks yet")
        );

    /// <summary>Waits until a task's controller has been created or ruled out.</summary>
    /// <returns>A task that completes when the executor is ready, or immediately if the task ID is unknown.</returns>
    internal Task WhenControllerDecidedAsync(string taskId) => _runners.GetValueOrDefault(taskId)?.ControllerDecided ?? Task.CompletedTask;

    /// <summary>Gets a task's log source. Await <see cref="WhenControllerDecidedAsync"/> first.</summary>
    /// <returns>The log source, or null if the task is unknown or does not retain output.</returns>
    internal ITaskLogSource? LogSource(string taskId, out Mailbox? executorMailbox)
    {
        TaskRunner? runner = _runners.GetValueOrDefault(taskId);
        executorMailbox = runner?.ExecutorMailbox;
        return runner?.LogSource;
    }

    /// <summary>Determines whether a task has finished or is unknown.</summary>
    /// <returns>True if the task will produce no more output.</returns>
    internal bool HasFinished(string taskId) => _runners.GetValueOrDefault(taskId)?.Machine.IsTerminalStateSaved != false;

    /// <summary>Determines whether any task may have files open on a cluster volume.</summary>
    internal bool IsUsingVolume(string volumeId) =>
        _runners.Values.Any(runner =>
            runner.Machine.Status.State is TaskState.Starting or TaskState.Running
            && runner.Machine.Task.GetVolumes().Any(v => v.Id == volumeId)
        );

    /// <summary>Adds the tasks from the state store after a restart.</summary>
    internal void Restore(IReadOnlyList<StoredTask> stored)
    {
        // A sandbox's first task needs the task that has resumed it in order to find its commands again.
        foreach (StoredTask task in stored.OrderBy(static task => TaskSettings.GetResumedTaskId(task.Task) is null))
        {
            Add(task, isStored: true);
            if (task.IsAssigned && task.Status is not null)
            {
                StatusSaved?.Invoke(task.Task.Id, task.Status);
            }
        }
    }

    /// <summary>Applies a new or updated task assignment.</summary>
    internal void Put(ClusterTask task)
    {
        if (_runners.TryGetValue(task.Id, out TaskRunner? runner))
        {
            runner.Update(machine => machine.Assign(task));
        }
        else if (!_draining)
        {
            Add(new StoredTask(task, null, true), isStored: false);
            Added?.Invoke(task);
        }

        // A draining node ignores new tasks. Accepting and stopping them could make the manager reschedule replacements here in a loop.
    }

    /// <summary>Stops and removes a task that the manager has unassigned.</summary>
    /// <param name="taskId">The task ID.</param>
    /// <param name="isExplicit">Whether the manager removed the task, as opposed to just not listing it.</param>
    internal void Unassign(string taskId, bool isExplicit)
    {
        if (_runners.TryGetValue(taskId, out TaskRunner? runner))
        {
            Removed?.Invoke(taskId);
            runner.Update(isExplicit ? Remove : static machine => machine.Unassign());
        }
    }

    /// <summary>
    /// Records that a complete set of assignments has arrived. If a secret or config is still missing, the executor retries until it is
    /// available.
    /// </summary>
    internal void DependenciesReceived()
    {
        if (!_dependenciesReceived)
        {
            _dependenciesReceived = true;
            UpdateAll(static machine => machine.DependenciesReceived());
        }
    }

    /// <summary>Starts waiting tasks whose executors have become ready.</summary>
    internal void ContinueWaiting() => UpdateAll(static _ => { });

    /// <summary>
    /// Gracefully stops all tasks except those that outlive the node. Does not wait for tasks that have not reached an executor.
    /// </summary>
    /// <returns>
    /// A task that completes when their terminal states are persisted. Tasks whose executor is unresponsive for
    /// <see cref="TaskManagerMachine.MaxStopRetryTime"/> are abandoned.
    /// </returns>
    internal async Task DrainAsync()
    {
        _draining = true;
        UpdateUnlessKept(static machine => machine.Drain());
        var clock = new MonotonicClock(_mailbox.Time);
        var timer = new MailboxTimer(_mailbox, () => clock.Now, () => UpdateUnlessKept(static machine => machine.Terminate()));
        timer.Set(clock.Now + _options.DrainTimeout);

        // Guard against an executor that hangs instead of failing.
        var end = new MailboxTimer(_mailbox, () => clock.Now, () => UpdateUnlessKept(static machine => machine.Abandon()));
        end.Set(clock.Now + _options.DrainTimeout + TaskManagerMachine.MaxStopRetryTime);
        foreach (TaskRunner runner in _runners.Values.Where(r => !r.Machine.OutlivesNode && !r.HasNoWork && !IsKept(r.Machine)).ToList())
        {
            await runner.WhenFinishedAsync();
            if (runner.Machine.IsAbandoned)
            {
                LogAbandoned(_logger, runner.Id, runner.Machine.Status.Err);
            }
        }

        timer.Stop();
        end.Stop();
    }

    /// <summary>
    /// Removes tasks marked for removal, such as those of deleted services, without waiting for the manager to confirm. Otherwise their
    /// containers would leak if the node never restarts. Call this after <see cref="DrainAsync"/>, once their states have been reported.
    /// </summary>
    /// <remarks>Without a drain, only standalone tasks are removed. A final shutdown also removes unmarked ones, except workspaces.</remarks>
    /// <returns>A task that completes when removal finishes or <see cref="SwarmAgentOptions.DrainTimeout"/> elapses.</returns>
    internal async Task RemoveUnwantedAsync()
    {
        List<TaskRunner> unwanted =
        [
            .. _runners.Values.Where(runner => !runner.Machine.IsAbandoned && !runner.HasNoWork && IsUnwanted(runner.Machine)),
        ];
        unwanted.ForEach(static runner => runner.Update(Remove));
        await WaitForCompletionAsync(unwanted, _options.DrainTimeout);
    }

    /// <summary>Stops managing the tasks. Tasks keep running if their executor supports it.</summary>
    /// <returns>
    /// A task that completes when all controller calls have returned, or after <see cref="TaskManagerMachine.MaxStopRetryTime"/>.
    /// </returns>
    internal async Task DetachAsync()
    {
        List<TaskRunner> runners = [.. _runners.Values];
        runners.ForEach(static runner => runner.Detach());
        await WaitForCompletionAsync(runners, TaskManagerMachine.MaxStopRetryTime);
        foreach (TaskRunner runner in runners.Where(static runner => !runner.Completion.IsCompleted && !runner.Machine.IsAbandoned))
        {
            LogAbandoned(_logger, runner.Id, "A call to the executor ignored its cancellation token.");
        }
    }

    private static void Remove(TaskManagerMachine machine)
    {
        machine.ReleaseFiles();
        machine.Unassign();
    }

    // The limit keeps an executor that ignores cancellation from blocking the application's shutdown.
    private async Task WaitForCompletionAsync(List<TaskRunner> runners, TimeSpan limit)
    {
        using var expired = new CancellationTokenSource();
        var clock = new MonotonicClock(_mailbox.Time);
        var timer = new MailboxTimer(_mailbox, () => clock.Now, expired.Cancel);
        timer.Set(clock.Now + limit);
        try
        {
            foreach (TaskRunner runner in runners)
            {
                await runner.Completion.WaitAsync(expired.Token);
            }
        }
        catch (OperationCanceledException) when (expired.IsCancellationRequested)
        {
            // The next start resumes or removes the remaining tasks.
        }
        finally
        {
            timer.Stop();
        }
    }

    private bool IsKept(TaskManagerMachine machine) =>
        TaskSettings.OutlivesNode(machine.Task)
        && _options.ShouldKeepIrreplaceableTasks()
        && !machine.MustStop
        && !machine.Status.State.IsTerminal();

    private bool IsUnwanted(TaskManagerMachine machine)
    {
        bool isRemoved = machine.IsUnassigned || machine.Task.DesiredState == TaskState.Remove;
        if (!TaskSettings.IsStandalone(machine.Task))
        {
            return isRemoved && _draining;
        }

        bool isDisposable = _options.IsTestNode || !TaskSettings.IsSuspendable(machine.Task);
        return isRemoved || (isDisposable && _draining && _options.IsFinalShutdown());
    }

    private void UpdateUnlessKept(Action<TaskManagerMachine> change)
    {
        foreach (TaskRunner runner in _runners.Values.Where(candidate => !IsKept(candidate.Machine)).ToList())
        {
            runner.Update(change);
        }
    }

    private void UpdateAll(Action<TaskManagerMachine> change)
    {
        foreach (TaskRunner runner in _runners.Values.ToList())
        {
            runner.Update(change);
        }
    }

    private void Add(StoredTask stored, bool isStored)
    {
        var machine = new TaskManagerMachine(stored, isStored, _options.RetryDelay);
        if (_dependenciesReceived)
        {
            machine.DependenciesReceived();
        }

        if (_draining)
        {
            machine.Drain();
        }

        NodeSandbox? sandbox = TaskSettings.IsStandalone(stored.Task) ? GetOrAddSandbox(NodeSandbox.GetId(stored.Task)) : null;
        Mailbox executorMailbox = sandbox?.ExecutorMailbox ?? _executorMailboxes.Next();
        var runner = new TaskRunner(
            machine,
            () => CreateController(machine, stored),
            TaskSupervisor.IsNeeded(stored.Task) ? CreateSupervisor(machine, stored, sandbox, executorMailbox) : null,
            _dependencies,
            _writer,
            _mailbox,
            executorMailbox,
            _logger,
            OnStatusSaved
        )
        {
            IsExecutorReady = () => IsReady(stored),
        };
        _runners.Add(stored.Task.Id, runner);
        sandbox?.Add(runner);
        Count(runner, machine.SavedStatus.State);
        _mailbox.Observe(RunAsync(runner));
        if (!isStored && !runner.ControllerDecided.IsCompleted && !runner.HasNoWork)
        {
            // This task may still be running from before the store was lost. Persist it now so that the next agent does not stop it as an
            // orphan.
            _ = _writer.WriteAsync(new TaskStateWrite(runner.Id, stored));
        }
    }

    private NodeSandbox GetOrAddSandbox(string id) =>
        _sandboxes.GetValueOrDefault(id) ?? (_sandboxes[id] = new NodeSandbox(id, _executorMailboxes.Next(), _options));

    private TaskSupervisor CreateSupervisor(TaskManagerMachine machine, StoredTask stored, NodeSandbox? sandbox, Mailbox executorMailbox)
    {
        string executor = RuntimePlugins.NameOf(stored.Task);
        var scope = new TaskScope(_mailbox, executorMailbox, error => CancellationGuard.LogCallbackThrew(_logger, executor, error));
        return new TaskSupervisor(machine, scope, new TaskBlobs(_writer.Blobs, stored.Task.Id, _logger), _writer, _options, stored.Data)
        {
            Sandbox = sandbox,
        };
    }

    // An exception here is a bug, so the caller passes this task to Mailbox.Observe to surface it.
    private async Task RunAsync(TaskRunner runner)
    {
        runner.Start();
        await runner.Completion;
        if (!runner.Machine.IsDeleted)
        {
            return;
        }

        _runners.Remove(runner.Id);
        if (runner.Supervisor?.Sandbox is { } sandbox)
        {
            sandbox.Remove(runner);
            if (sandbox.IsEmpty)
            {
                _sandboxes.Remove(sandbox.Id);
            }
        }

        if (TaskSettings.OwnsFiles(runner.Machine.Task))
        {
            WorkspaceDeleted?.Invoke(runner.Id);
        }

        Count(runner, null);
        if (runner.Machine.Reassignment is { } again)
        {
            var status = new ClusterTaskStatus
            {
                Timestamp = Timestamp.FromDateTimeOffset(_mailbox.Time.GetUtcNow()),
                State = TaskState.Shutdown,
                Message = "shutdown",
                Err = "the task was removed from this node before it was assigned again. Its previous work was stopped.",
            };
            Add(new StoredTask(again, status, true), isStored: false);
        }
    }

    private bool IsReady(StoredTask stored)
    {
        try
        {
            if (_executors.FirstOrDefault(executor => executor.CanRun(stored.Task)) is { } executor)
            {
                return IsExecutorReady(executor, stored.Task);
            }
        }
        catch (Exception)
        {
            // The executor threw. Controller creation will report the error.
            return true;
        }

        // Out-of-process tasks may still be running and the executor may have been omitted by mistake, so wait instead of failing them.
        string name = RuntimePlugins.NameOf(stored.Task);
        ClusterTaskStatus? status = stored.Status ?? stored.Task.Status;
        if (status?.State is not (TaskState.Starting or TaskState.Running) || name is RuntimePlugins.InProcess or RuntimeNames.NetworkCheck)
        {
            return true;
        }

        if (Problem.Length == 0)
        {
            Problem =
                $"this node still has tasks for runtime '{name}' but was started without that executor. Restart it with the executor, "
                + "or have it leave the cluster";
            LogMissingExecutor(_logger, Problem);
        }

        return false;
    }

    private OwnedController? CreateController(TaskManagerMachine machine, StoredTask stored)
    {
        OwnedController? controller = CreateController(
            stored.Status is null ? stored.Task : stored.Task.WithStatus(stored.Status),
            out string rejection
        );
        if (controller is null)
        {
            LogRejected(_logger, stored.Task.Id, rejection);
            machine.Reject(rejection, _mailbox.Time.GetUtcNow());
        }

        return controller;
    }

    private OwnedController? CreateController(ClusterTask task, out string rejection)
    {
        rejection = "";
        try
        {
            if (_executors.FirstOrDefault(executor => executor.CanRun(task)) is { } executor)
            {
                return new OwnedController(executor.CreateController(task, new TaskDependencies(_dependencies, task.Id)), executor);
            }

            string name = RuntimePlugins.NameOf(task);
            string has = string.Join(", ", _executors.Select(static executor => executor.Name));
            rejection =
                name.Length == 0
                    ? "the task does not specify a runtime"
                    : $"this node has no executor for the runtime '{name}' (available: {(has.Length == 0 ? "none" : has)})";
        }
        catch (Exception e)
        {
            // An executor exception rejects only this task.
            rejection = e.Message;
        }

        return null;
    }

    // Reports the last saved state again, along with the reason the task is blocked.
    private void ReportWaiting(string taskId)
    {
        if (_runners.TryGetValue(taskId, out TaskRunner? runner) && !runner.Machine.IsUnassigned)
        {
            // Report RUNNING even if it is unsaved. The task can no longer move to another node, and as STARTING it would receive no
            // traffic and stall its service update.
            ClusterTaskStatus status =
                runner.Machine.Status.State == TaskState.Running ? runner.Machine.Status : runner.Machine.SavedStatus;
            StatusSaved?.Invoke(taskId, status.WithErr(_writer.Problem));
        }
    }

    private void Count(TaskRunner runner, TaskState? state)
    {
        _counts.Move(runner.CountedState, state);
        runner.CountedState = state;
    }

    private void OnStatusSaved(TaskRunner runner)
    {
        Count(runner, runner.Machine.SavedStatus.State);
        if (runner.Machine.IsTerminalStateSaved)
        {
            TaskFinished();
        }

        if (!runner.Machine.IsUnassigned)
        {
            StatusSaved?.Invoke(runner.Id, runner.Machine.SavedStatus);
        }
    }

    [LoggerMessage(
        EventId = 121,
        EventName = "TaskAbandoned",
        Level = LogLevel.Warning,
        Message = "The node is stopping without waiting for task {TaskId} because its executor is not responding. "
            + "The task will be resumed or removed on the next start. {Reason}"
    )]
    private static partial void LogAbandoned(ILogger logger, string taskId, string reason);

    [LoggerMessage(EventId = 123, EventName = "ExecutorMissing", Level = LogLevel.Error, Message = "Tasks are waiting: {Reason}")]
    private static partial void LogMissingExecutor(ILogger logger, string reason);

    [LoggerMessage(
        EventId = 115,
        EventName = "TaskRejected",
        Level = LogLevel.Warning,
        Message = "Task {TaskId} cannot run here: {Reason}"
    )]
    private static partial void LogRejected(ILogger logger, string taskId, string reason);
}

/// <summary>Counts the node's tasks by state. Counts can be read from any thread but are updated only in the agent's mailbox.</summary>
internal sealed class TaskCounts
{
    private readonly ConcurrentDictionary<TaskState, int> _counts = new();

    /// <summary>Gets the nonzero counts.</summary>
    /// <returns>A copy, ordered by state.</returns>
    internal IReadOnlyDictionary<TaskState, int> Read() =>
        new SortedDictionary<TaskState, int>(_counts.Where(static c => c.Value > 0).ToDictionary());

    /// <summary>Moves a task to another state.</summary>
    /// <param name="from">The previous state, or null for a new task.</param>
    /// <param name="to">The new state, or null for a deleted task.</param>
    internal void Move(TaskState? from, TaskState? to)
    {
        Add(from, -1);
        Add(to, 1);
    }

    private void Add(TaskState? state, int number)
    {
        if (state is { } known)
        {
            _counts[known] = _counts.GetValueOrDefault(known) + number;
        }
    }
}
