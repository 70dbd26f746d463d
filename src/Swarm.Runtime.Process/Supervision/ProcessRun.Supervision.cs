// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;

namespace Swarm.Runtime.Process;

/// <content>Follows the supervisor of the task, also after a restart of the agent. Cleans up after the command has ended.</content>
internal sealed partial class ProcessRun
{
    /// <summary>Reads new output and ports. The watcher thread calls this method while the supervisor runs.</summary>
    public void Poll()
    {
        bool changed;
        lock (_lock)
        {
            changed = _output?.Poll(last: false) == true;
        }

        if (changed)
        {
            // The event is not raised on the watcher thread, because a slow handler would delay other tasks.
            ThreadPool.QueueUserWorkItem(static run => run.StatusChanged?.Invoke(run, EventArgs.Empty), this, preferLocal: false);
        }
    }

    /// <summary>Starts the cleanup. The watcher thread calls this method after the supervisor has ended.</summary>
    public void OnSupervisorEnded() => BeginCleanUp(_record!.SupervisorPid);

    // Continues the state of an earlier agent.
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
        if (_record is { MaxOutputBytes: not null })
        {
            _capture = new CapturedProgram(_directory, _record, _services);
            _capture.Resume(hasSupervisor: found.Supervisor is not null);
        }

        _launched.TrySetResult();
        try
        {
            _output = new TaskOutput(TaskId, _directory, _log, _ports, _services, isRetained: _capture is not null);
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
            // Another process may have the old supervisor id by now, so the id cannot identify the session.
            BeginCleanUp(supervisor: 0);
        }
    }

    private void OnSupervisorStarted(TaskRecord record, SafeFileHandle supervisor)
    {
        lock (_lock)
        {
            _record = record;
            _capture = record.MaxOutputBytes is null ? null : new CapturedProgram(_directory, record, _services);
            _capture?.Start();
            _output = new TaskOutput(TaskId, _directory, _log!, _ports, _services, isRetained: _capture is not null);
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

    // Kills all processes that the command left behind. After that, the output is complete.
    private async Task CleanUpAsync(int supervisor)
    {
        TaskRecord record = _record!;
        try
        {
            await _processes.KillWithRetriesAsync(record, supervisor, CleanUpDelay, _disposing.Token);
        }
        catch (OperationCanceledException)
        {
            // The next executor repeats the cleanup.
            return;
        }

        // The process id may be reused only after the cleanup.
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

    // A task runs only once. So its secrets are deleted now, even if the task stays known for a long time.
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
