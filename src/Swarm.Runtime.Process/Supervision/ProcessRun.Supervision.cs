// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;

namespace Swarm.Runtime.Process;

/// <content>Monitors the task's supervisor across agent restarts, and cleans up after the command exits.</content>
internal sealed partial class ProcessRun
{
    /// <summary>Polls for new output and ports. Called on the watcher thread while the supervisor is running.</summary>
    public void Poll()
    {
        bool changed;
        lock (_lock)
        {
            changed = _output?.Poll(last: false) == true;
        }

        if (changed)
        {
            // Raise the event off the watcher thread, where a slow handler would delay other tasks.
            ThreadPool.QueueUserWorkItem(static run => run.StatusChanged?.Invoke(run, EventArgs.Empty), this, preferLocal: false);
        }
    }

    /// <summary>Starts cleanup. Called on the watcher thread when the supervisor exits.</summary>
    public void OnSupervisorExited() => BeginCleanUp(_record!.SupervisorPid);

    // Picks up where a previous agent left off.
    private void Restore(RecoveredTask found)
    {
        _state = found.State;
        _record = found.Record;
        if (_state == RunState.New)
        {
            return;
        }

        _log = new LineLog(_directory.Logs, _services.Options.MaxLogBytes);
        _prepared.TrySetResult();
        if (_state == RunState.Prepared)
        {
            return;
        }

        RestoreCommands();
        if (_record?.MaxOutputBytes is not null)
        {
            _capture = new CapturedProgram(_directory, _record, _services, CaptureBudget);
            _capture.Resume(hasSupervisor: found.Supervisor is not null);
        }

        _launched.TrySetResult();
        try
        {
            _output = new TaskOutput(_record!, _directory, _log, _ports, _services);
        }
        catch (IOException e)
        {
            ProcessLog.OutputLost(_services.Logger, TaskId, e.Message);
            _log.MarkIncomplete(_services.Time.GetUtcNow(), e.Message);
        }

        if (found.Supervisor is not null)
        {
            _services.Watcher.Add(found.Supervisor, this);
        }
        else
        {
            // The supervisor's PID may have been reused, so it no longer identifies the session.
            BeginCleanUp(supervisor: 0);
        }
    }

    private void OnSupervisorStarted(TaskRecord record, SafeFileHandle supervisor)
    {
        lock (_lock)
        {
            _record = record;
            _capture = record.MaxOutputBytes is null ? null : new CapturedProgram(_directory, record, _services, CaptureBudget);
            _capture?.Start();
            _output = new TaskOutput(record, _directory, _log!, _ports, _services);
            _state = RunState.Running;
        }

        _launched.TrySetResult();
        _services.Watcher.Add(supervisor, this);
    }

    private void BeginCleanUp(int supervisor)
    {
        lock (_lock)
        {
            _cleanUp = Task.Run(() => CleanUpAsync(supervisor));
        }
    }

    // Kills any processes the command left behind, since the output is not complete until they exit.
    private async Task CleanUpAsync(int supervisor)
    {
        TaskRecord record = _record!;
        try
        {
            await _processes.KillWithRetriesAsync(record, supervisor, CleanUpDelay, _disposing.Token);
        }
        catch (OperationCanceledException)
        {
            // The next executor will redo the cleanup.
            return;
        }

        // Reap only now, so that the PID cannot be reused while the session is being killed.
        TaskProcesses.Reap(record);
        lock (_lock)
        {
            if (_disposing.IsCancellationRequested)
            {
                return;
            }

            FinishOutput();
            _isOutOfMemory =
                _exitCode is SupervisorReport.KilledExitCode or TaskExitException.UnknownExitCode
                && record.Cgroup is { } cgroup
                && new TaskCgroup(cgroup).HasOutOfMemoryKill();
            _exitCode = _isOutOfMemory ? SupervisorReport.KilledExitCode : _exitCode;
            _state = RunState.Ended;
        }

        // The cgroup is the only evidence of an out-of-memory kill, and the next agent may need it.
        if (!_isOutOfMemory)
        {
            _ = TaskProcesses.TryRemoveCgroup(record);
        }

        DeleteDependencies(record);
        _ended.TrySetResult();
        StatusChanged?.Invoke(this, EventArgs.Empty);
    }

    // A task never reruns, so delete its secrets now rather than at removal, which may be much later.
    private void DeleteDependencies(TaskRecord record)
    {
        try
        {
            _services.Dependencies.Delete(record.DependencyDirectory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            ProcessLog.SecretsNotRemoved(_services.Logger, TaskId, e.Message);
        }
    }

    private void FinishOutput()
    {
        _exitCode = TaskExitException.UnknownExitCode;
        try
        {
            _exitCode = SupervisorReport.Read(_directory.Report).ExitCode ?? TaskExitException.UnknownExitCode;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            ProcessLog.ExitCodeNotRead(_services.Logger, TaskId, e.Message);
        }

        _capture?.Finish();
        if (_capture is { IsIncomplete: true })
        {
            _log?.MarkIncomplete(_services.Time.GetUtcNow(), "it exceeded the run's output limit, or could not be saved");
        }

        _output?.Poll(last: true);
        _output?.Dispose();
        _output = null;
        _log?.Complete();
    }
}
