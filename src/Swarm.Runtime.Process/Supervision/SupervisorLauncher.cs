// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Launches a task's supervisor. See <see cref="SupervisorScript"/> for how the supervisor works.</summary>
internal static class SupervisorLauncher
{
    /// <summary>Starts the supervisor, persists its identity and then tells it to run the command.</summary>
    /// <param name="task">The task, with its templates expanded.</param>
    /// <param name="plan">The process to start.</param>
    /// <param name="record">The task's persisted record.</param>
    /// <param name="directory">The task's directory.</param>
    /// <param name="options">The executor's options.</param>
    /// <param name="network">The task's network namespace, or null for the host network.</param>
    /// <param name="onStarted">Called before the command starts, with the updated record and the supervisor's pidfd.</param>
    /// <param name="command">The directory for an additional command in a running task, or null for the main program.</param>
    /// <exception cref="IOException">The launch failed. No process is left running.</exception>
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

        // If the task's user cannot traverse to the work directory, such as under a root-only parent, pass it as a file descriptor.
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
        string defaultDirectory = isHidden ? SupervisorScript.WorkDescriptorPath : directory.Work;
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

            // The agent never restarts additional commands or held tasks after a reboot, so their records need no flush.
            record.Save(state.Record, flushToDisk: command is null && !TaskSettings.IsHeld(task));
            onStarted(record, ProcessWatcher.OpenProcess(pid) ?? throw new IOException("the supervisor exited before the command started"));
        }
        catch
        {
            // Without "go", the supervisor exits when the pipe is closed.
            go.Dispose();
            _ = LibC.waitpid(pid, out _, 0);
            throw;
        }

        // The write can fail if the supervisor has exited, which the watcher will detect.
        _ = LibC.Write(go, SupervisorScript.Go);
    }

    /// <summary>Runs a launch on a dedicated thread, so that concurrent launches can block on the disk and kernel in parallel.</summary>
    public static Task RunAsync(Action launch) =>
        Task.Factory.StartNew(
            launch,
            CancellationToken.None,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default
        );
}
