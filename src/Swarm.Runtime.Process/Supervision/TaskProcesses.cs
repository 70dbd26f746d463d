// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Finds, signals and kills the processes of one task. Thread-safe.</summary>
internal sealed class TaskProcesses(string taskId, TaskDirectory directory, RunServices services)
{
    /// <summary>Opens the supervisor from a record. Returns null if it has ended or another process has reused its id.</summary>
    public static SafeFileHandle? OpenSupervisor(TaskRecord record)
    {
        if (record.BootId != ProcessTable.BootId)
        {
            return null;
        }

        // The comparison comes after opening, because only then the descriptor identifies the compared process.
        SafeFileHandle? handle = ProcessWatcher.OpenProcess(record.SupervisorPid);
        if (
            handle is not null
            && (ProcessTable.Read(record.SupervisorPid) is not { IsDead: false } found || found.StartTime != record.SupervisorStartTime)
        )
        {
            handle.Dispose();
            return null;
        }

        return handle;
    }

    /// <summary>Signals a supervisor, unless it has exited.</summary>
    public static void Signal(TaskRecord record, int signal)
    {
        if (record.BootId == ProcessTable.BootId)
        {
            _ = ProcessTable.Signal(new ProcessEntry { Pid = record.SupervisorPid, StartTime = record.SupervisorStartTime }, signal);
        }
    }

    /// <summary>Finds the task's processes, without its supervisor.</summary>
    public Task<List<ProcessEntry>> FindAsync(TaskRecord record) =>
        new ProcessTree(directory.Work, Cgroup(record), services.Scanner).FindAsync(record.SupervisorPid);

    /// <summary>Checks whether processes of the task run. Needs no record.</summary>
    public async Task<bool> IsRunningAsync() =>
        Directory.Exists(directory.Root) && (await new ProcessTree(directory.Work, null, services.Scanner).FindAsync(0)).Count > 0;

    /// <summary>Sends the stop signal to the command.</summary>
    /// <returns>True if the command was running and received the signal.</returns>
    public bool SendStopSignal(TaskRecord record) =>
        SupervisorReport.Read(directory.Report).CommandPid is { } pid
        && ProcessTable.Read(pid) is { IsDead: false } command
        && command.Parent == record.SupervisorPid
        && ProcessTable.Read(record.SupervisorPid)?.StartTime == record.SupervisorStartTime
        && ProcessTable.Signal(command, record.StopSignal);

    /// <summary>Kills all processes of the task except the supervisor, until none of them runs.</summary>
    /// <param name="record">The record of the task. Null if there is no readable record.</param>
    /// <param name="supervisor">The process id of the supervisor. 0 if another process may have reused this id.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="TaskControllerException">Temporary error: some processes do not end.</exception>
    public Task KillAsync(TaskRecord? record, int supervisor, CancellationToken cancellationToken) =>
        new ProcessTree(directory.Work, Cgroup(record), services.Scanner).KillAsync(
            supervisor,
            services.Options.KillTimeout,
            services.Time,
            cancellationToken
        );

    /// <summary>Repeats <see cref="KillAsync"/> until it succeeds.</summary>
    public async Task KillWithRetriesAsync(TaskRecord record, int supervisor, TimeSpan pause, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await KillAsync(record, supervisor, cancellationToken);
                return;
            }
            catch (TaskControllerException e)
            {
                ProcessLog.NotEnded(services.Logger, taskId, e.Message);
            }

            await Task.Delay(pause, services.Time, cancellationToken);
        }
    }

    /// <summary>
    /// Reads the exit status of the supervisor if it is a child of this process. The system can then reuse its process id.
    /// </summary>
    public static void Reap(TaskRecord record)
    {
        // Another child process may have this id now, and its exit status must not be lost.
        if (record.BootId == ProcessTable.BootId && ProcessTable.Read(record.SupervisorPid)?.StartTime == record.SupervisorStartTime)
        {
            _ = LibC.waitpid(record.SupervisorPid, out _, Linux.WNOHANG);
        }
    }

    /// <summary>Removes the cgroup of the task.</summary>
    /// <returns>False if the cgroup still contains processes.</returns>
    public static bool TryRemoveCgroup(TaskRecord? record) => Cgroup(record)?.TryRemove() ?? true;

    private static TaskCgroup? Cgroup(TaskRecord? record) => record?.Cgroup is { } path ? new TaskCgroup(path) : null;
}
