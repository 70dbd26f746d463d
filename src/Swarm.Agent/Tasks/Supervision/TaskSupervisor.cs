// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tasks;

/// <summary>
/// Extends the ordinary task lifecycle for runs, sandboxes and tasks with a timeout, persisting the extra state with the task's status.
/// Runs only in the agent's mailbox.
/// </summary>
internal sealed class TaskSupervisor(
    TaskManagerMachine machine,
    TaskScope scope,
    TaskBlobs blobs,
    StateWriter writer,
    SwarmAgentOptions options,
    ByteString data
)
{
    private static readonly TimeSpan CheckpointDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ReportDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan CommandStartTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan CommandStopTimeout = TimeSpan.FromSeconds(5);

    private readonly ProgramRecord _record = data.IsEmpty
        ? new ProgramRecord { Timeout = TaskSettings.GetTimeout(machine.Task), MaxOutput = TaskSettings.GetMaxOutput(machine.Task) ?? 0 }
        : ProgramRecord.Decode(data);

    private readonly bool _isRecovered = machine.Status.State >= TaskState.Starting;
    private InputDelivery? _delivery;
    private IDomainFilter? _domains;
    private ITaskCommandSource? _programs;
    private StoredTask _latest = new(machine.Task, machine.Status, !machine.IsUnassigned);
    private bool _isCheckpointDue;
    private bool _isReportDue;

    /// <summary>Gets the main program. Available after <see cref="BeginAsync"/>.</summary>
    public MainProgram Program { get; private set; } = null!;

    /// <summary>Gets the task's sandbox, or null if it belongs to a service.</summary>
    public required NodeSandbox? Sandbox { get; init; }

    public TaskScope Scope => scope;

    public TaskBlobs Blobs => blobs;

    public bool IsRunning => machine.Status.State == TaskState.Running && Program is { Exit: null, IsStopping: false };

    // The commands that are stored with this task.
    private SandboxCommands? OwnCommands => Sandbox?.Id == machine.Task.Id ? Sandbox.Commands : null;

    public static bool IsNeeded(ClusterTask task) => TaskSettings.IsStandalone(task) || TaskSettings.GetTimeout(task) is not null;

    /// <summary>Call after every change to the task's state machine.</summary>
    public void Notify() => scope.Notify();

    public async Task BeginAsync(ITaskController? controller, Action<Action<TaskManagerMachine>> update)
    {
        // A restore gives commands to a task that has not started.
        bool mayHaveBlobs = _isRecovered || (machine.Status.State == TaskState.Ready && OwnCommands is not null);
        bool areBlobsListed = mayHaveBlobs && await blobs.RecoverAsync();
        Program = new MainProgram(scope, blobs, _record, machine.Task, controller, options.RetryDelay) { Save = WriteAsync };
        await (Sandbox?.WhenControllerDecidedAsync() ?? Task.CompletedTask);
        if (_isRecovered)
        {
            Program.Recover(machine.Status.State);
        }
        else if (FindMissingCapability(controller) is { } ability)
        {
            machine.Reject($"the executor '{RuntimePlugins.NameOf(machine.Task)}' cannot {ability}", scope.Time.GetUtcNow());
        }

        if (mayHaveBlobs && OwnCommands is { } commands)
        {
            await commands.RecoverAsync(areBlobsListed);
        }

        // A terminal status has no result if it came from a manager after the store was lost.
        if (machine.IsTerminalStateSaved && Program.Output is { Result: null })
        {
            await SaveAsync(_latest);
        }

        _domains = controller as IDomainFilter;
        _programs = controller as ITaskCommandSource;
        _delivery = new InputDelivery(scope, machine, controller, Program, update);
        scope.Notify();
    }

    /// <summary>Waits until the task can serve clients.</summary>
    public async Task WhenBegunAsync(CancellationToken closed)
    {
        using CancellationTokenRegistration registration = scope.NotifyOn(closed);
        await scope.UntilAsync(() => _delivery is not null || closed.IsCancellationRequested);
        scope.ThrowIfClosed(closed);
    }

    public Task DeliverInputAsync(TaskChannel channel, CancellationToken closed) => _delivery!.ServeAsync(channel, closed);

    public async Task StartCommandAsync(TaskChannel channel, CancellationToken closed)
    {
        await scope.UntilAsync(() => machine.Status.State >= TaskState.Running || closed.IsCancellationRequested);
        scope.ThrowIfClosed(closed);

        // The caller must learn of a resume, even if another caller has already made it.
        if (TaskSettings.IsSuspendable(machine.Task) && (!IsRunning || machine.MustStop || _programs?.IsStopping == true))
        {
            throw SandboxCommands.NotRunning();
        }

        SandboxCommands commands = await Sandbox!.GetCommandsAsync(closed);
        await commands.StartAsync(channel.Request.StartCommand, channel, closed);
    }

    public async Task ListCommandsAsync(TaskChannel channel, CancellationToken closed)
    {
        foreach (CommandStatus command in (await Sandbox!.GetCommandsAsync(closed)).List())
        {
            await channel.SendAsync(new TaskFrame { Command = command }, closed);
        }
    }

    public async Task CancelCommandAsync(TaskChannel channel, CancellationToken closed) =>
        (await Sandbox!.GetCommandsAsync(closed)).Cancel(channel.Request.CancelCommand);

    public async Task ReadOutputAsync(TaskChannel channel, CancellationToken closed)
    {
        OutputPosition position = channel.Request.ReadOutput;
        ProgramOutput program =
            position.CommandId.Length == 0 ? GetMainOutput() : (await Sandbox!.GetCommandsAsync(closed)).Get(position.CommandId);
        await program.ServeAsync(position, channel, closed);
    }

    public async Task ListRefusalsAsync(TaskChannel channel, CancellationToken closed)
    {
        foreach (EgressRefusal refusal in _domains?.GetRefusals() ?? [])
        {
            await channel.SendAsync(new TaskFrame { Refusal = refusal }, closed);
        }
    }

    // The task's own loop passes changes on too, but not while it waits for a slow start or a full disk.
    public async Task ConfirmDomainsAsync(TaskChannel channel, CancellationToken closed)
    {
        long version = channel.Request.ConfirmDomains;
        await scope.UntilAsync(() => AllowedDomains.GetVersion(machine.Task) >= version || closed.IsCancellationRequested);
        scope.ThrowIfClosed(closed);
        ClusterTask task = machine.Task;
        Exception? error = await scope.CallAsync(token => _domains?.EnforceDomainsAsync(task, token) ?? Task.CompletedTask);
        scope.ThrowIfClosed(closed);
        if (error is not null)
        {
            throw error;
        }

        // A node that restarts enforces the stored list until a manager answers. A finished task never connects again.
        if (!machine.IsTerminalStateSaved)
        {
            _latest = _latest with { Task = machine.Task };
            if (!await WriteAsync())
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, "the task's node is stopping");
            }
        }
    }

    public async Task ControlAsync(TaskChannel channel, CancellationToken closed)
    {
        ProgramControl request = channel.Request.Control;
        bool isMain = request.CommandId.Length == 0;
        SandboxCommands? commands = isMain ? null : await Sandbox!.GetCommandsAsync(closed);
        ProgramOutput program = commands?.Get(request.CommandId) ?? GetMainOutput();
        TaskScope programScope = program.Scope;
        using CancellationTokenRegistration registration = programScope.NotifyOn(closed);
        bool hasOpenInput = isMain ? TaskSettings.HasOpenInput(machine.Task) : program.Record.HasOpenInput;
        if (!hasOpenInput && (request.WriteId != 0 || request.CloseInput))
        {
            string fix = isMain switch
            {
                false => "Start the command with StartAsync",
                true when machine.Task.Spec.Container is null => "Pass the input when you build the run, or start a command in a sandbox",
                true => "Call OpenInput when you build the run",
            };
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the program's standard input is not open. {fix}");
        }

        await programScope.UntilAsync(() => HasStarted() || program.Result is not null || closed.IsCancellationRequested);
        programScope.ThrowIfClosed(closed);
        if (program.Result is not null)
        {
            return;
        }

        IProgramControl control = (isMain ? Program.Control : commands!.FindHandle(program) as IProgramControl)
            ?? throw new SwarmException(SwarmErrorCode.Unimplemented, "this task's executor cannot interact with this program");
        Exception? error = await programScope.CallAsync(PerformAsync, () => program.Result is not null || closed.IsCancellationRequested);
        if (error is not (null or TaskExitException) && program.Result is null)
        {
            throw error;
        }

        bool HasStarted() => isMain ? Program.HasStarted : commands!.FindHandle(program) is not null;

        Task PerformAsync(CancellationToken token) =>
            request.ActionCase switch
            {
                ProgramControl.ActionOneofCase.WriteId => WriteInputAsync(token),
                ProgramControl.ActionOneofCase.CloseInput => control.CloseInputAsync(token),
                ProgramControl.ActionOneofCase.Signal => control.SignalAsync(request.Signal, token),
                ProgramControl.ActionOneofCase.TerminalSize => control.ResizeAsync(request.TerminalSize, token),
                _ => throw new SwarmException(SwarmErrorCode.Unimplemented, "this node does not support the action. Upgrade the node"),
            };

        async Task WriteInputAsync(CancellationToken token)
        {
            for (long offset = 0; await channel.ReadAsync(token) is { End: false } frame; offset += frame.Data.Length)
            {
                await control.WriteInputAsync(request.WriteId, offset, frame.Data.Memory, token);
            }
        }
    }

    /// <summary>Returns whether stopping the task suspends a sandbox. If so, no more commands start.</summary>
    public async Task<bool> TryBeginSuspensionAsync()
    {
        if (!TaskSettings.IsSuspendable(machine.Task))
        {
            return false;
        }

        await Program.StopWatchingAsync();
        return true;
    }

    /// <summary>Stops the task's commands, and the task itself if it is an unconfirmed run.</summary>
    /// <returns>False if the caller still has to stop the task through its controller.</returns>
    public async Task<bool> TryStopAsync(CancellationToken cancellationToken)
    {
        await KillCommandsAsync(Outcome.Canceled);
        if (!Program.IsUnconfirmed)
        {
            return false;
        }

        await Program.StopUnconfirmedAsync(cancellationToken);
        return true;
    }

    /// <summary>Saves a status. Returns false if the agent stopped first.</summary>
    /// <remarks>
    /// A run waits for just two writes: STARTING, so that it starts at most once, and its result. Other states can be recovered from the
    /// executor, so short-lived ones are not written.
    /// </remarks>
    public async Task<bool> SaveAsync(StoredTask value)
    {
        ClusterTaskStatus status = value.Status!;
        if (status.State.IsTerminal())
        {
            return Program.Output?.Result is not null || await FinishAsync(value, TaskExits.Of(status));
        }

        _latest = value;
        if (status.State == TaskState.Starting)
        {
            _record.Started ??= StartTime.Now(scope.Time);
        }

        if (Program.Output is null || _isRecovered || status.State == TaskState.Starting || machine.MustStop)
        {
            return await WriteAsync();
        }

        if (!_isCheckpointDue)
        {
            _isCheckpointDue = true;
            scope.Track(CheckpointAsync());
        }

        return true;
    }

    /// <summary>Stops all work on the task, and fails its clients' operations. The programs keep running.</summary>
    public async Task DetachAsync()
    {
        await scope.UntilAsync(() => OwnCommands?.IsStarting != true, CommandStartTimeout);
        await scope.StopAsync(isRemoved: false);
    }

    /// <summary>Stops all work on the task, and deletes its blobs.</summary>
    public async Task RemoveAsync()
    {
        await scope.StopAsync(isRemoved: true);
        await blobs.DeleteAsync(name: null);
    }

    /// <summary>Reports the saved status, deferring the report while a run is starting.</summary>
    public void Report(Action report)
    {
        if (Program.Output is null || machine.SavedStatus.State >= TaskState.Running)
        {
            _isReportDue = false;
            report();
        }
        else if (!_isReportDue)
        {
            _isReportDue = true;
            scope.Track(ReportLaterAsync(report));
        }
    }

    // Also stops watching the main program, so that no more commands start.
    private async Task KillCommandsAsync(Outcome reason)
    {
        SandboxCommands? commands = Sandbox?.FindCommandsIn(machine.Task.Id);
        commands?.KillAll(reason);
        await Program.StopWatchingAsync();

        // Their last output is gone once the container has stopped.
        if (commands is not null && TaskSettings.IsSuspendable(machine.Task))
        {
            await commands.WaitUntilFinishedAsync(CommandStopTimeout);
        }
    }

    private ProgramOutput GetMainOutput() =>
        Program.Output
        ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, "only runs capture their output. Read the task's logs instead");

    private string? FindMissingCapability(ITaskController? controller) =>
        controller switch
        {
            not ITaskAttachSource when Program.Output is not null => "capture output, which runs require",
            not ITaskConnectionSource when TaskSettings.GetReadyPort(machine.Task) is not null => "connect to a task's readiness port",
            not IDomainFilter when AllowedDomains.AppliesTo(machine.Task) => "limit a task to domains",
            _ => null,
        };

    private async Task<bool> FinishAsync(StoredTask value, TaskExit exit)
    {
        _isCheckpointDue = false;
        await KillCommandsAsync(exit.Outcome == Outcome.NodeLost ? Outcome.NodeLost : Outcome.Canceled);
        exit.Refusals.Add(_domains?.GetRefusals() ?? []);
        if (!await Program.FinishAsync(exit))
        {
            return false;
        }

        _latest = value;
        if (!await WriteAsync())
        {
            return false;
        }

        Program.DeleteInput();
        Program.Output?.Publish();
        return true;
    }

    // Most runs pass through their early states within milliseconds, and each report would cost a Raft log entry.
    private async Task ReportLaterAsync(Action report)
    {
        if (!await scope.UntilAsync(() => !_isReportDue, ReportDelay))
        {
            _isReportDue = false;
            report();
        }
    }

    private async Task CheckpointAsync()
    {
        if (!await scope.UntilAsync(() => !_isCheckpointDue, CheckpointDelay))
        {
            await WriteAsync();
        }
    }

    private Task<bool> WriteAsync()
    {
        _isCheckpointDue = false;
        scope.Notify();
        return writer.WriteAsync(new TaskStateWrite(machine.Task.Id, _latest with { Data = _record.Encode() }));
    }
}
