// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Finds, signals and kills a task's processes. This type is thread-safe.</summary>
internal sealed class TaskProcesses(string taskId, TaskDirectory directory, RunServices services)
{
    /// <summary>Opens a pidfd for the recorded supervisor. Returns null if it has exited or its PID has been reused.</summary>
    public static SafeFileHandle? OpenSupervisor(TaskRecord record)
    {
        if (record.BootId != ProcessTable.BootId)
        {
            return null;
        }

        // Check the start time after opening the pidfd, to be sure that both refer to the same process.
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

    /// <summary>Finds the task's processes, excluding the supervisor.</summary>
    public Task<List<ProcessEntry>> FindAsync(TaskRecord record) =>
        new ProcessTree(directory.Work, Cgroup(record), services.Scanner).FindAsync(record.SupervisorPid);

    /// <summary>Checks whether any of the task's processes are running, without relying on its record.</summary>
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

    /// <summary>Kills the task's processes, except the supervisor, and waits for them to exit.</summary>
    /// <param name="record">The task record, or null if it is missing or unreadable.</param>
    /// <param name="supervisor">The supervisor's PID, or 0 if it may have been reused.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="TaskControllerException">Temporary: some processes did not exit in time.</exception>
    public Task KillAsync(TaskRecord? record, int supervisor, CancellationToken cancellationToken) =>
        new ProcessTree(directory.Work, Cgroup(record), services.Scanner).KillAsync(
            supervisor,
            services.Options.KillTimeout,
            services.Time,
            cancellationToken
        );

    /// <summary>Retries <see cref="KillAsync"/> until it succeeds.</summary>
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
                ProcessLog.NotStopped(services.Logger, taskId, e.Message);
            }

            await Task.Delay(pause, services.Time, cancellationToken);
        }
    }

    /// <summary>Reaps the supervisor if it is a child of this process, freeing its PID for reuse.</summary>
    public static void Reap(TaskRecord record)
    {
        // If another child has reused the PID, do not consume its exit status.
        if (record.BootId == ProcessTable.BootId && ProcessTable.Read(record.SupervisorPid)?.StartTime == record.SupervisorStartTime)
        {
            _ = LibC.waitpid(record.SupervisorPid, out _, Linux.WNOHANG);
        }
    }

    /// <summary>Removes the task's cgroup.</summary>
    /// <returns>False if the cgroup still contains processes.</returns>
    public static bool TryRemoveCgroup(TaskRecord? record) => Cgroup(record)?.TryRemove() ?? true;

    private static TaskCgroup? Cgroup(TaskRecord? record) => record?.Cgroup is { } path ? new TaskCgroup(path) : null;
}
