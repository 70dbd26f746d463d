// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Swarm.Agent.Assignments;
using Swarm.Agent.Threading;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Executes a task's steps one at a time, persisting its state and calling its controller and networks. Runs only in the agent's mailbox.
/// Executor code may block, so it runs in a separate mailbox.
/// </summary>
/// <param name="machine">Receives the result of each step.</param>
/// <param name="node">The node's networks and volumes.</param>
/// <param name="writer">Writes the state to disk.</param>
/// <param name="mailbox">The agent's mailbox.</param>
/// <param name="executorMailbox">The mailbox that runs executor code.</param>
/// <param name="clock">The clock used to timestamp results.</param>
/// <param name="logger">The logger.</param>
internal sealed class TaskStepExecutor(
    TaskManagerMachine machine,
    NodeDependencies node,
    StateWriter writer,
    Mailbox mailbox,
    Mailbox executorMailbox,
    MonotonicClock clock,
    ILogger logger
)
{
    private static readonly TimeSpan MaxCancellationTime = TimeSpan.FromSeconds(20);

    private readonly RuntimeStatusReader _statusReader = new(machine.Task.Id, logger);
    private CancellationTokenSource? _callCancellation;
    private MailboxTimer? _slowCancellation;
    private TaskOperation _operation;
    private bool _isDraining;
    private bool _isInterrupted;
    private bool _isDetached;
    private bool _hasStopBegun;
    private string _removeProblem = "";

    /// <summary>The task's controller, or null if the task was rejected or the executor is not ready.</summary>
    public ITaskController? Controller => Owned?.Controller;

    public OwnedController? Owned { get; set; }

    public TaskSupervisor? Supervisor { get; init; }

    /// <summary>Called after each status is persisted.</summary>
    public required Action StatusSaved { get; init; }

    private string Id => machine.Task.Id;

    /// <summary>Executes a step of any kind except <see cref="TaskStepKind.Wait"/> and <see cref="TaskStepKind.Done"/>.</summary>
    public Task ExecuteAsync(TaskStep step) =>
        step.Kind switch
        {
            TaskStepKind.Save => SaveAsync(step.Value!),
            TaskStepKind.Update => UpdateAsync(step.Value!.Task),
            TaskStepKind.Drain => DrainAsync(),
            TaskStepKind.Operate => OperateAsync(step.Operation),
            TaskStepKind.Release => ReleaseAsync(),
            TaskStepKind.Remove => RemoveAsync(),
            TaskStepKind.Delete => DeleteAsync(),
            _ => throw new InvalidOperationException($"a step of kind {step.Kind} does not require a call"),
        };

    /// <summary>Cancels the current step if a change to the task has made it obsolete.</summary>
    public void CancelIfObsolete()
    {
        if (_callCancellation is not null && !_isInterrupted && (_isDraining ? machine.IsTerminating : machine.ShouldCancel(_operation)))
        {
            _isInterrupted = true;
            Cancel();
            _slowCancellation = new MailboxTimer(mailbox, () => clock.Stamp, ReportSlowCancellation);
            _slowCancellation.Set(clock.Stamp + MaxCancellationTime);
        }
    }

    /// <summary>Cancels the current step and discards its result when the agent stops.</summary>
    public void Detach()
    {
        _isDetached = true;
        Cancel();
    }

    /// <summary>Reads the task's container and port status.</summary>
    public Task<TaskRuntimeStatus> ReadRuntimeStatusAsync() =>
        executorMailbox.RunAsync(() => _statusReader.ReadAsync(Controller, CancellationToken.None));

    /// <summary>Disposes the controller. Never throws.</summary>
    public Task DisposeControllerAsync() =>
        Controller is { } controller ? CallAsync(async _ => await controller.DisposeAsync(), "Dispose") : Task.CompletedTask;

    /// <summary>Adds or removes a status event handler if the controller supports it. Never throws.</summary>
    public void UseNotifier(Action<ITaskStatusNotifier> use)
    {
        try
        {
            if (Controller is ITaskStatusNotifier notifier)
            {
                use(notifier);
            }
        }
        catch (Exception e)
        {
            Record(nameof(ITaskStatusNotifier.StatusChanged), e);
        }
    }

    private void Record(string? call, Exception? error)
    {
        if (call is not null)
        {
            Owned?.Executor.Record(call, Id, error);
        }
    }

    // Defer to a later mailbox turn, because Cancel runs callbacks synchronously.
    private void Cancel()
    {
        if (_callCancellation is { } end)
        {
            mailbox.Post(() => CancellationGuard.Cancel(end, error => Record("a cancellation callback", error)));
        }
    }

    private void ReportSlowCancellation()
    {
        string call = _isDraining ? "Drain" : _operation.ToString();
        string runtime = RuntimePlugins.NameOf(machine.Task);
        TaskRunnerLog.NotStopped(logger, Id, $"executor {runtime} has not returned from {call}, although its token was canceled");
    }

    private async Task SaveAsync(StoredTask value)
    {
        if (await (Supervisor?.SaveAsync(value) ?? writer.WriteAsync(new TaskStateWrite(Id, value))))
        {
            machine.Saved(value);
            if (Supervisor is { } supervisor)
            {
                supervisor.Report(StatusSaved);
            }
            else
            {
                StatusSaved();
            }
        }
    }

    private async Task UpdateAsync(ClusterTask task)
    {
        machine.Updated();
        if (await CallAsync(token => Controller!.UpdateAsync(task, token), "Update") is { } error)
        {
            TaskRunnerLog.UpdateFailed(logger, Id, error.Message);
        }
    }

    // Best effort: the task must stop even if draining fails or is canceled.
    private async Task DrainAsync()
    {
        _isDraining = true;
        if (await CallAsync(token => node.Networks.DrainAsync(machine.Task, token)) is { } error and not OperationCanceledException)
        {
            TaskRunnerLog.DrainFailed(logger, Id, error.Message);
        }

        _isDraining = false;
        _isInterrupted = false;
        machine.Drained();
    }

    private async Task OperateAsync(TaskOperation operation)
    {
        _operation = operation;
        using Activity? activity = AgentMeter.Start(operation, machine.Task);
        long started = mailbox.Time.GetTimestamp();
        TimeSpan stopDelay = operation is TaskOperation.Shutdown ? TakeStopDelay() : TimeSpan.Zero;
        Exception? error = await CallAsync(
            operation switch
            {
                TaskOperation.Prepare => token => CallWithVolumesAsync(Controller!.PrepareAsync, token),
                TaskOperation.Start => token => CallWithVolumesAsync(StartAsync, token),
                TaskOperation.Wait => WaitAsync,
                TaskOperation.Shutdown => token => ShutdownAsync(stopDelay, token),
                TaskOperation.Terminate => token => StopAsync(Controller!.TerminateAsync, token),
                _ => throw new InvalidOperationException($"operation {operation} is not a controller call"),
            },
            operation.ToString()
        );
        TaskOutcome outcome = TaskOutcome.From(operation, error);
        AgentMeter.Record(activity, outcome, mailbox.Time.GetElapsedTime(started));
        bool wasInterrupted = _isInterrupted;
        _operation = TaskOperation.None;
        _isInterrupted = false;
        if (_isDetached)
        {
            return;
        }

        var runtimeStatus = default(TaskRuntimeStatus);
        if (operation is not TaskOperation.Prepare || outcome.Kind is TaskOutcomeKind.Succeeded)
        {
            // Report the container as soon as Prepare creates it, because clients look it up while the health check is pending.
            await CallAsync(async token => runtimeStatus = await _statusReader.ReadAsync(Controller, token));
        }

        TaskRunnerLog.Ended(logger, Id, operation, outcome.Kind, outcome.Error);
        if (operation is TaskOperation.Terminate && outcome.Kind is TaskOutcomeKind.Failed)
        {
            TaskRunnerLog.NotStopped(logger, Id, outcome.Error);
        }

        machine.OperationCompleted(outcome, wasInterrupted, runtimeStatus, clock.Stamp, Supervisor?.Program.Exit);
    }

    private async Task ReleaseAsync()
    {
        Exception? error = await CallAsync(token => node.Networks.ReleaseAsync(Id, token));
        if (error is not null)
        {
            TaskRunnerLog.ReleaseFailed(logger, Id, error.Message);
        }

        machine.ReleaseCompleted(error is null, clock.Stamp);
    }

    private async Task RemoveAsync()
    {
        Exception? error = await CallAsync(Controller!.RemoveAsync, "Remove");
        if (error is not null && error.Message != _removeProblem)
        {
            _removeProblem = error.Message;
            TaskRunnerLog.RemoveFailed(logger, Id, error.Message);
        }

        machine.RemoveCompleted(error is null, clock.Stamp, TaskControllerException.Classify(error) is TaskOutcomeKind.Temporary);
    }

    private async Task DeleteAsync()
    {
        if (await writer.WriteAsync(new TaskStateWrite(Id, null)))
        {
            machine.Deleted();
        }
    }

    // After a reboot, even a prepared task must wait for its volumes again.
    private async Task CallWithVolumesAsync(Func<CancellationToken, Task> call, CancellationToken cancellationToken)
    {
        await node.WhenVolumesAvailable(machine.Task, cancellationToken);
        await call(cancellationToken);
    }

    // Only the first attempt to stop a running task is delayed.
    private TimeSpan TakeStopDelay()
    {
        bool isDelayed = !_hasStopBegun && machine.Status.State == Api.TaskState.Running;
        _hasStopBegun = true;
        return isDelayed ? TaskSettings.GetStopDelay(machine.Task) : TimeSpan.Zero;
    }

    // Runs in the executor mailbox. The delay is canceled if the drain times out.
    private async Task ShutdownAsync(TimeSpan delay, CancellationToken cancellationToken)
    {
        if (delay > TimeSpan.Zero)
        {
            await Task.Delay(delay, executorMailbox.Time, cancellationToken);
        }

        if (
            Supervisor is { } supervisor
            && Controller is ITaskCommandSource programs
            && await mailbox.RunAsync(supervisor.TryBeginSuspensionAsync)
        )
        {
            await programs.StopProgramsAsync(cancellationToken);
        }

        await StopAsync(Controller!.ShutdownAsync, cancellationToken);
    }

    private Task StartAsync(CancellationToken token) =>
        Supervisor is { } supervisor ? mailbox.RunAsync(() => supervisor.Program.StartAsync(token)) : Controller!.StartAsync(token);

    private Task WaitAsync(CancellationToken token) =>
        Supervisor is { } supervisor ? mailbox.RunAsync(() => supervisor.Program.WaitAsync(token)) : Controller!.WaitAsync(token);

    private async Task StopAsync(Func<CancellationToken, Task> stop, CancellationToken cancellationToken)
    {
        if (Supervisor is not { } supervisor || !await mailbox.RunAsync(() => supervisor.TryStopAsync(cancellationToken)))
        {
            await stop(cancellationToken);
        }
    }

    // Calls executor code and returns any exception so that it affects only this task. Named calls count toward the executor's health.
    private async Task<Exception?> CallAsync(Func<CancellationToken, Task> call, string? name = null)
    {
        var end = new CancellationTokenSource();
        _callCancellation = end;
        try
        {
            await executorMailbox.RunAsync(() => call(end.Token));
            Record(name, null);
            return null;
        }
        catch (Exception e)
        {
            Record(name, e);
            return e;
        }
        finally
        {
            _callCancellation = null;
            _slowCancellation?.Stop();
            _slowCancellation = null;
        }
    }
}

/// <summary>A task's controller, and the executor that created it.</summary>
internal readonly record struct OwnedController(ITaskController Controller, MonitoredExecutor Executor);
