// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Owns one task's processes, independently of any controller's lifetime. Recovers state left by a previous agent, monitors the processes
/// and cleans up after the command exits. This type is thread-safe.
/// </summary>
internal sealed partial class ProcessRun : IDisposable
{
    private static readonly TimeSpan ReportDelay = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan CleanUpDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly RunServices _services;
    private readonly TaskDirectory _directory;
    private readonly TaskProcesses _processes;
    private readonly TaskPreparation _preparation;
    private readonly PortFile _ports;
    private readonly ConcurrentDictionary<int, string[]> _listeners = new();
    private readonly TaskCompletionSource _prepared = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _disposing = new();
    private RunState _state;
    private TaskRecord? _record;
    private LineLog? _log;
    private TaskOutput? _output;
    private int _exitCode;
    private bool _isOutOfMemory;
    private Task _launch = Task.CompletedTask;

    // Set if the task's state could not be read from disk. Its processes may still be running.
    private Exception? _restoreError;
    private Task _cleanUp = Task.CompletedTask;

    public ProcessRun(string taskId, RunServices services)
    {
        TaskId = taskId;
        _services = services;
        _directory = new TaskDirectory(services.TasksDirectory, taskId);
        _processes = new TaskProcesses(taskId, _directory, services);
        _preparation = new TaskPreparation(taskId, _directory, _processes, services);
        _ports = new PortFile(_directory.Ports, services.Options.MaxPorts);
        TryRestore();
    }

    public event EventHandler? StatusChanged;

    public string TaskId { get; }

    /// <summary>Gets the task's log, or null until the task is prepared.</summary>
    public LineLog? Log => _log;

    /// <summary>Completes when the log is available, or when the task is removed or disposed without one.</summary>
    public Task Prepared => _prepared.Task;

    /// <summary>Gets whether the supervisor is running. Becomes false as soon as cleanup starts.</summary>
    public bool IsRunning
    {
        get
        {
            lock (_lock)
            {
                return _state == RunState.Running && _cleanUp == Task.CompletedTask;
            }
        }
    }

    /// <summary>Completes when background cleanup finishes. Await it after <see cref="Dispose"/>.</summary>
    public Task CleanedUp
    {
        get
        {
            lock (_lock)
            {
                return _cleanUp;
            }
        }
    }

    public PortStatus? PortStatus
    {
        get
        {
            lock (_lock)
            {
                return _ports.Status?.Clone();
            }
        }
    }

    public ContainerStatus? ContainerStatus()
    {
        lock (_lock)
        {
            return _state is RunState.Running or RunState.Ended
                ? new ContainerStatus { Pid = SupervisorReport.Read(_directory.Report).CommandPid ?? 0, ExitCode = _exitCode }
                : null;
        }
    }

    /// <summary>Validates the task and creates its directories and files, rolling back on failure.</summary>
    public async Task PrepareAsync(ClusterTask task, ITaskDependencies dependencies, CancellationToken cancellationToken)
    {
        RequireState();
        lock (_lock)
        {
            if (_state != RunState.New)
            {
                throw new TaskControllerException(TaskControllerErrorKind.AlreadyPrepared, $"task {TaskId} is already prepared");
            }
        }

        TaskRecord record = await _preparation.RunAsync(task, dependencies, cancellationToken);
        lock (_lock)
        {
            _record = record;
            _log = new LineLog(_directory.Logs, _services.Options.MaxLogBytes);
            _state = RunState.Prepared;
        }

        _prepared.TrySetResult();
    }

    /// <summary>
    /// Attaches the task to its networks, launches the supervisor and waits for the command to start. Subject to the concurrent start
    /// limit.
    /// </summary>
    public async Task StartAsync(ClusterTask task, ITaskDependencies dependencies, CancellationToken cancellationToken)
    {
        RequireState();
        ThrowIfStarted(State);
        TaskNamespace? network = await dependencies.Networks.CreateNamespaceAsync(task, cancellationToken);
        await _services.Starts.WaitAsync(cancellationToken);
        try
        {
            await StartNowAsync(task, dependencies, network, cancellationToken);
        }
        finally
        {
            _services.Starts.Release();
        }
    }

    private void ThrowIfStarted(RunState state)
    {
        if (state is RunState.Starting or RunState.Running or RunState.Ended)
        {
            throw new TaskControllerException(TaskControllerErrorKind.AlreadyStarted, $"task {TaskId} is already started");
        }
    }

    private async Task StartNowAsync(
        ClusterTask task,
        ITaskDependencies dependencies,
        TaskNamespace? network,
        CancellationToken cancellationToken
    )
    {
        TaskRecord record;
        lock (_lock)
        {
            ThrowIfStarted(_state);
            record = _state == RunState.Prepared ? _record! : throw new TaskControllerException($"task {TaskId} was not prepared");
            _state = RunState.Starting;
        }

        try
        {
            ProcessPlan plan = Plan(task, dependencies, record);
            _preparation.RestoreDependencies(task, dependencies, record, plan);
            _launch = SupervisorLauncher.RunAsync(() =>
                SupervisorLauncher.Launch(task, plan, record, _directory, _services.Options, network, OnSupervisorStarted)
            );
            await _launch;
        }
        finally
        {
            lock (_lock)
            {
                _state = _state == RunState.Starting ? RunState.Prepared : _state;
            }
        }

        if (_capture is not null)
        {
            // Not cancelable: a kill sent before the process exists would miss it.
            await _capture.Started;
            return;
        }

        long begin = _services.Time.GetTimestamp();
        while (
            SupervisorReport.Read(_directory.Report).CommandPid is null
            && !_ended.Task.IsCompleted
            && _services.Time.GetElapsedTime(begin) < _services.Options.KillTimeout
        )
        {
            await Task.Delay(ReportDelay, _services.Time, cancellationToken);
        }
    }

    private ProcessPlan Plan(ClusterTask task, ITaskDependencies dependencies, TaskRecord record)
    {
        ProcessPlan plan = ProcessPlanner.Plan(task, _services.Options, record.FindServiceUser(_directory), _directory.Work);
        return plan with { Environment = [.. VolumeVariables.Of(task, dependencies), .. plan.Environment] };
    }

    /// <summary>Waits for all of the task's processes to exit. Returns false on timeout.</summary>
    public async Task<bool> WaitForExitAsync(TimeSpan limit, CancellationToken cancellationToken)
    {
        try
        {
            await _ended.Task.WaitAsync(limit, _services.Time, cancellationToken);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    /// <summary>
    /// Throws if the task was never started. Throws a temporary error if its record is corrupt but its processes are still running.
    /// </summary>
    public async Task CheckStartedAsync()
    {
        RequireState();
        RunState state = State;
        if (state == RunState.New && await _processes.IsRunningAsync())
        {
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"the record of task {TaskId} is corrupt. Its processes will keep running until the task is stopped"
            );
        }

        if (state is RunState.New or RunState.Prepared or RunState.Removed)
        {
            throw new TaskControllerException($"task {TaskId} was never started");
        }
    }

    /// <summary>
    /// Throws <see cref="TaskExitException"/> if the command failed. Unless it was killed by a signal, the message includes the last line
    /// of stderr.
    /// </summary>
    public void ThrowIfFailed()
    {
        const int signalBase = 128;
        int code = _exitCode;
        if (code == 0 && _record?.IsFromEarlierBoot() == true)
        {
            throw TaskControllerException.Create(StatusReason.TaskExitedWithMachine);
        }

        if (code == 0)
        {
            return;
        }

        if (_isOutOfMemory)
        {
            throw new TaskExitException(code, $"task: non-zero exit ({code}): out of memory") { IsOutOfMemory = true };
        }

        string error = _log?.LastError is { Length: > 0 } text ? $": {text}" : "";
        throw code switch
        {
            TaskExitException.UnknownExitCode => new TaskExitException(
                code,
                "task: the exit code is unknown because the machine restarted or the supervisor was killed"
            ),
            > signalBase => new TaskExitException(code, $"task: non-zero exit ({code}, signal {StopSignal.NameOf(code - signalBase)})"),
            _ => new TaskExitException(code, $"task: non-zero exit ({code}){error}"),
        };
    }

    /// <summary>Kills the task and removes all its files.</summary>
    public async Task RemoveAsync(CancellationToken cancellationToken)
    {
        await StopAsync(immediately: true, cancellationToken);
        TaskRecord? record;
        lock (_lock)
        {
            record = _record;
            _state = RunState.Removed;
            _log?.Complete();
        }

        _prepared.TrySetResult();
        _launched.TrySetResult();
        _services.Dependencies.Delete(record?.DependencyDirectory ?? _services.Dependencies.DirectoryOf(_directory));
        _directory.Delete();
        _services.Users.Release(TaskId);
        if (!TaskProcesses.TryRemoveCgroup(record))
        {
            ProcessLog.CgroupNotRemoved(_services.Logger, TaskId, record?.Cgroup);
        }
    }

    /// <summary>Detaches from the task, leaving its processes running.</summary>
    public void Dispose()
    {
        _disposing.Cancel();
        lock (_lock)
        {
            _capture?.Detach();
            _commands.ForEach(static command => command.Capture.Detach());
            _output?.Dispose();
            _output = null;
            _log?.Complete();
        }

        _prepared.TrySetResult();
        _launched.TrySetResult();
        if (_ended.TrySetException(new TaskControllerException(TaskControllerErrorKind.Closed, "the executor was disposed")))
        {
            // Observe the exception, since this task might never be awaited.
            _ = _ended.Task.Exception;
        }
    }

    private TaskRecord RequireRunning() => IsRunning ? _record! : throw new TaskControllerException($"task {TaskId} is not running");

    private TaskRecord RequirePrepared()
    {
        RequireState();
        return State is RunState.New or RunState.Removed ? throw new TaskControllerException($"task {TaskId} is not prepared") : _record!;
    }

    private void RequireState()
    {
        RetryRestore();
        if (_restoreError is { } error)
        {
            throw new TaskControllerException(
                TaskControllerErrorKind.Temporary,
                $"cannot read the state of task {TaskId}, which may still be running: {error.Message}",
                error
            );
        }
    }

    private void RetryRestore()
    {
        if (_restoreError is not null)
        {
            TryRestore();
        }
    }

    private void TryRestore()
    {
        lock (_lock)
        {
            try
            {
                Restore(RecoveredTask.Find(TaskId, _directory, _services.Logger));
                _restoreError = null;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _state = RunState.New;
                _record = null;
                _restoreError = e;
            }
        }
    }

    private RunState State
    {
        get
        {
            lock (_lock)
            {
                return _state;
            }
        }
    }
}

/// <summary>The states of a <see cref="ProcessRun"/>.</summary>
internal enum RunState
{
    New,
    Prepared,
    Starting,
    Running,
    Ended,
    Removed,
}
