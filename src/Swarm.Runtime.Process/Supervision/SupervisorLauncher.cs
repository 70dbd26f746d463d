// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Starts the supervisor of a task. <see cref="SupervisorScript"/> explains the supervisor.</summary>
internal static class SupervisorLauncher
{
    /// <summary>Starts the supervisor, stores its identity, and then lets it start the command.</summary>
    /// <param name="task">The task, with its templates expanded.</param>
    /// <param name="plan">The process to start.</param>
    /// <param name="record">The stored record of the task.</param>
    /// <param name="directory">The task's directory.</param>
    /// <param name="options">The executor's options.</param>
    /// <param name="network">The network of the task. Null for the network of the machine.</param>
    /// <param name="onStarted">Called before the command starts, with the new record and a descriptor of the supervisor.</param>
    /// <param name="command">The directory of an additional command in a running task. Null for the main program.</param>
    /// <exception cref="IOException">The start failed. No process runs.</exception>
    public static void Launch(
        ClusterTask task,
        ProcessPlan plan,
        TaskRecord record,
        TaskDirectory directory,
        ProcessExecutorOptions options,
        TaskNamespace? network,
        Action<TaskRecord, SafeFileHandle> onStarted,
        TaskDirectory? command = null
    )
    {
        TaskDirectory state = command ?? directory;
        bool isCaptured = record.MaxOutputBytes is not null;
        using var files = new SupervisorFiles(state, plan.User);
        files.Add(SupervisorScript.ReportDescriptor, SupervisorReport.Create(state.Report));
        if (isCaptured)
        {
            files.AddCaptured();
        }
        else
        {
            files.AddLogged(keepInputOpen: record.IsStandalone && TaskSettings.GetMaxOutput(task) is null);
        }

        // The state directory can be in a directory that only root can enter. Then the task gets its own directory as a descriptor.
        bool isHidden = plan.WorkingDirectory is null && !ProcessPlanner.CanAccess(directory.Root, plan.User);
        if (isHidden)
        {
            files.Add(
                SupervisorScript.WorkDescriptor,
                LibC.Open(directory.Work, Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY)
            );
        }

        TaskCgroup? cgroup = record.Cgroup is null ? null : new TaskCgroup(record.Cgroup);
        if (command is null)
        {
            cgroup?.Create(plan);
        }

        (SafeFileHandle read, SafeFileHandle write) = ProcessWatcher.Pipe();
        using SafeFileHandle go = write;
        files.Add(0, read);
        string defaultDirectory = isHidden ? SupervisorScript.WorkByDescriptor : directory.Work;
        int pid = Spawner.Start(
            SupervisorScript.Arguments(plan.WorkingDirectory ?? defaultDirectory, plan, isCaptured),
            TaskEnvironment.Make(task, plan, directory, hasRelativePaths: isHidden, record.DependencyDirectory, options),
            files.Descriptors,
            plan.User,
            network,
            cgroup: record.Cgroup
        );
        try
        {
            cgroup?.Add(pid);
            record = record with
            {
                BootId = ProcessTable.BootId,
                SupervisorPid = pid,
                SupervisorStartTime = ProcessTable.Read(pid)?.StartTime ?? 0,
            };

            // After a reboot, the agent starts neither a command nor a held task again, so their records need not survive one.
            record.Save(state.Record, flushToDisk: command is null && !TaskSettings.IsHeld(task));
            onStarted(record, ProcessWatcher.OpenProcess(pid) ?? throw new IOException("the supervisor ended before the command started"));
        }
        catch
        {
            // Without "go", the supervisor exits when the pipe is closed.
            go.Dispose();
            _ = LibC.waitpid(pid, out _, 0);
            throw;
        }

        // The write can fail if the supervisor has ended. The watcher detects this.
        _ = LibC.Write(go, SupervisorScript.Go);
    }

    /// <summary>Runs a launch on a dedicated thread, so that concurrent launches share their waits for the disk and the kernel.</summary>
    public static Task RunAsync(Action launch) =>
        Task.Factory.StartNew(
            launch,
            CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default
        );
}
