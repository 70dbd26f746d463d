// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Process;

/// <summary>A command in a running task. It has a dedicated supervisor, so it can outlive the agent. Thread-safe.</summary>
internal sealed class ProcessCommand(TaskDirectory directory, TaskRecord record, RunServices services, OutputBudget budget) : ITaskCommand
{
    public string Id => Path.GetFileName(directory.Root);

    public CapturedProgram Capture { get; } = new(directory, record, services, budget);

    /// <summary>Gets or sets whether the agent is done with the command, so that its files can be pruned after it exits.</summary>
    public bool IsReleased { get; set; }

    /// <summary>Takes ownership of the supervisor's descriptor, and reaps the supervisor when it exits.</summary>
    public void Watch(SafeFileHandle supervisor) =>
        services.Watcher.AddProcess(supervisor, record.TaskId, () => TaskProcesses.Reap(record));

    public IAsyncEnumerable<ExecChunk> ReadOutputAsync(CancellationToken cancellationToken = default) =>
        Capture.ReadAsync(cancellationToken);

    public async Task<int> WaitAsync(CancellationToken cancellationToken = default)
    {
        await Capture.Finished.WaitAsync(cancellationToken);
        Capture.ThrowIfDetached();
        if (SupervisorReport.Read(directory.Report).ExitCode is { } code)
        {
            return code;
        }

        // When a task stops, its commands are killed together with their supervisors.
        return Capture.RunTime is not null
            ? SupervisorReport.KilledExitCode
            : throw new TaskControllerException("the exit code is unknown because the machine restarted or the supervisor was killed");
    }

    public async Task KillAsync(CancellationToken cancellationToken = default)
    {
        if (!Capture.Finished.IsCompleted)
        {
            // No process carries this marker, so the tree covers only the supervisor's session and its descendants.
            var tree = new ProcessTree(directory.Root, null, services.Scanner);
            await tree.KillAsync(record.SupervisorPid, services.Options.KillTimeout, services.Time, cancellationToken);
            TaskProcesses.Signal(record, StopSignal.Continue);
        }
    }

    public ValueTask DisposeAsync()
    {
        IsReleased = true;
        return ValueTask.CompletedTask;
    }
}
