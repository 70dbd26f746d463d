// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent.Assignments;
using Swarm.Agent.Internal;
using Swarm.Agent.Threading;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Manages a task by running the steps from <see cref="TaskManagerMachine"/> through <see cref="TaskStepExecutor"/> until none remain. Runs
/// only in the agent's mailbox.
/// </summary>
internal sealed class TaskRunner
{
    private readonly TaskManagerMachine _machine;
    private readonly Func<OwnedController?> _createController;
    private readonly TaskStepExecutor _steps;
    private readonly Mailbox _mailbox;
    private readonly AsyncAutoResetEvent _signal = new();
    private readonly MonotonicClock _clock;
    private readonly MailboxTimer _timer;
    private bool _stopping;
    private Task? _detached;
    private TaskCompletionSource? _ended;

    internal TaskRunner(
        TaskManagerMachine machine,
        Func<OwnedController?> createController,
        TaskSupervisor? supervisor,
        NodeDependencies node,
        StateWriter writer,
        Mailbox mailbox,
        Mailbox executorMailbox,
        ILogger logger,
        Action<TaskRunner> statusSaved
    )
    {
        _machine = machine;
        _createController = createController;
        _mailbox = mailbox;
        ExecutorMailbox = executorMailbox;
        _clock = new MonotonicClock(mailbox.Time);
        _timer = new MailboxTimer(mailbox, () => _clock.Stamp, _signal.Set);
        _steps = new TaskStepExecutor(machine, node, writer, mailbox, executorMailbox, _clock, logger)
        {
            StatusSaved = () => statusSaved(this),
            Supervisor = supervisor,
        };
    }

    /// <summary>
    /// Determines whether the executor can accept the task. Rechecked after each <see cref="Update"/>; no controller is created until it
    /// returns true.
    /// </summary>
    internal Func<bool> IsExecutorReady { get; init; } = static () => true;

    internal string Id => _machine.Task.Id;

    internal TaskManagerMachine Machine => _machine;

    /// <summary>The state under which <see cref="TaskCounts"/> counts the task, or null if it is not counted.</summary>
    internal Api.TaskState? CountedState { get; set; }

    /// <summary>
    /// The task's controller, or null if the task was rejected or the executor is not ready. Call it only in <see cref="ExecutorMailbox"/>.
    /// </summary>
    internal ITaskController? Controller => _steps.Controller;

    /// <summary>
    /// Completes when the task's controller has been created or ruled out. Remains pending while the executor is not ready.
    /// </summary>
    internal Task ControllerDecided { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// True if no executor has received the task, so there is nothing to stop. PREPARING is always persisted before any work begins.
    /// </summary>
    internal bool HasNoWork => Controller is null && _machine.Status.State < Api.TaskState.Preparing;

    internal TaskSupervisor? Supervisor => _steps.Supervisor;

    internal ITaskLogSource? LogSource => Controller as ITaskLogSource;

    /// <summary>The mailbox for all calls to the task's controller.</summary>
    internal Mailbox ExecutorMailbox { get; }

    /// <summary>Completes when the task needs no further work, or when the agent stops.</summary>
    internal Task Completion { get; private set; } = Task.CompletedTask;

    internal void Start() => Completion = RunAsync();

    /// <summary>Applies a change to the state machine and wakes the loop.</summary>
    internal void Update(Action<TaskManagerMachine> change)
    {
        change(_machine);
        if (_machine.IsFinished)
        {
            _ended?.TrySetResult();
        }

        _steps.CancelIfObsolete();
        _steps.Supervisor?.Notify();
        _signal.Set();
    }

    /// <summary>Stops managing the task. The task keeps running if its executor supports it.</summary>
    internal void Detach()
    {
        _stopping = true;
        _steps.Detach();
        _detached ??= _steps.Supervisor?.DetachAsync();
        _signal.Set();
    }

    /// <summary>Waits for the task to stop.</summary>
    /// <returns>
    /// A task that completes when the terminal state is persisted and the networks are released, or when the agent gives up on an
    /// unresponsive executor.
    /// </returns>
    internal Task WhenFinishedAsync()
    {
        if (_machine.IsFinished)
        {
            return Task.CompletedTask;
        }

        _ended ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return _ended.Task;
    }

    private async Task RunAsync()
    {
        ControllerDecided = CreateControllerAsync();
        await ControllerDecided;
        TaskSupervisor? supervisor = _stopping ? null : _steps.Supervisor;
        if (supervisor is not null)
        {
            await supervisor.BeginAsync(Controller, Update);
        }

        _steps.UseNotifier(notifier => notifier.StatusChanged += OnStatusChanged);
        while (!_stopping && _machine.Next(_clock.Stamp) is { Kind: not TaskStepKind.Done } step)
        {
            if (Supervisor?.Sandbox?.Allows(this, step, _clock.Stamp) == false)
            {
                await WaitAsync(until: null);
                continue;
            }

            if (supervisor is not null && step.Kind is TaskStepKind.Remove or TaskStepKind.Delete)
            {
                await supervisor.RemoveAsync();
                supervisor = null;
            }

            await (step.Kind == TaskStepKind.Wait ? WaitAsync(step.Until) : _steps.ExecuteAsync(step));
            supervisor?.Notify();
            if (_machine.IsFinished)
            {
                _ended?.TrySetResult();
            }
        }

        _ended?.TrySetResult();
        _timer.Stop();
        _steps.UseNotifier(notifier => notifier.StatusChanged -= OnStatusChanged);
        await (_detached ?? Task.CompletedTask);
        await _steps.DisposeControllerAsync();
    }

    private async Task CreateControllerAsync()
    {
        while (!_stopping && !IsExecutorReady())
        {
            await _signal.WaitAsync();
        }

        _steps.Owned = _stopping ? null : _createController();
        if (Controller is not null)
        {
            _machine.ControllerCreated();
        }
    }

    // Waits until the task changes or the given time is reached.
    private async Task WaitAsync(DateTimeOffset? until)
    {
        _timer.Set(until);
        await _signal.WaitAsync();
        _timer.Set(null);
    }

    private void OnStatusChanged(object? sender, EventArgs e) => _mailbox.Post(UpdateRuntimeStatusAsync);

    private async Task UpdateRuntimeStatusAsync()
    {
        TaskRuntimeStatus runtimeStatus = await _steps.ReadRuntimeStatusAsync();
        Update(machine => machine.Observe(runtimeStatus));
    }
}
