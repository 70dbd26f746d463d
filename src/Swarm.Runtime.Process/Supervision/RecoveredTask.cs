// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Runtime.Process;

/// <summary>A task's state as recovered from disk and the kernel by a new executor.</summary>
/// <param name="State">New, Prepared or Running.</param>
/// <param name="Record">The persisted record, or null for a new task.</param>
/// <param name="Supervisor">A pidfd for the supervisor, or null if it is not running.</param>
internal readonly record struct RecoveredTask(RunState State, TaskRecord? Record, SafeFileHandle? Supervisor)
{
    /// <exception cref="IOException">The task's files could not be read.</exception>
    public static RecoveredTask Find(string taskId, TaskDirectory directory, ILogger logger)
    {
        TaskRecord? record = null;
        try
        {
            record = TaskRecord.LoadFromTemporaryFile(directory.Record) ?? TaskRecord.Load(directory.Record);
        }
        catch (InvalidDataException e)
        {
            ProcessLog.RecoveredTaskNotPrepared(logger, taskId, e.Message);
        }

        if (record is null)
        {
            return new RecoveredTask(RunState.New, null, null);
        }

        SafeFileHandle? supervisor = TaskProcesses.OpenSupervisor(record);
        int? command = SupervisorReport.Read(directory.Report).CommandPid;

        // The report is not flushed, so after a reboot an empty one does not prove that the command never ran.
        if (supervisor is null && command is null && !(record.IsStandalone && record.IsFromEarlierBoot()))
        {
            // The command never started, or the agent crashed before it sent "go".
            return new RecoveredTask(RunState.Prepared, record, null);
        }

        if (supervisor is not null)
        {
            ProcessLog.Adopted(logger, taskId, command);
        }

        return new RecoveredTask(RunState.Running, record, supervisor);
    }
}
