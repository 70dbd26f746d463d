// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Starts the supervisor of a task. <see cref="SupervisorScript"/> explains the supervisor.</summary>
internal static class SupervisorLauncher
{
    private const int AppendTo = Linux.O_RDWR | Linux.O_CREAT | Linux.O_APPEND;

    /// <summary>Starts the supervisor, stores its identity, and then lets it start the command.</summary>
    /// <param name="plan">The process to start.</param>
    /// <param name="record">The stored record of the task.</param>
    /// <param name="directory">The task's directory.</param>
    /// <param name="network">The network of the task. Null for the network of the machine.</param>
    /// <param name="onStarted">Called before the command starts, with the new record and a descriptor of the supervisor.</param>
    /// <exception cref="IOException">The start failed. No process runs.</exception>
    public static void Launch(
        ClusterTask task,
        ProcessPlan plan,
        TaskRecord record,
        TaskDirectory directory,
        ProcessExecutorOptions options,
        TaskNamespace? network,
        Action<TaskRecord, SafeFileHandle> onStarted
    )
    {
        using SafeFileHandle report = SupervisorReport.Create(directory.Report);
        using SafeFileHandle stdout = LibC.Open(directory.RawStdout, AppendTo, LibC.OwnerOnly);
        using SafeFileHandle stderr = LibC.Open(directory.RawStderr, AppendTo, LibC.OwnerOnly);
        if (plan.User is { } user)
        {
            // Programs may open /dev/stdout again. This works only if the file belongs to their user.
            _ = LibC.fchown(stdout, user.Uid, user.Gid);
            _ = LibC.fchown(stderr, user.Uid, user.Gid);
        }

        // The state directory can be in a directory that only root can enter. Then the task gets its own directory as a descriptor.
        using SafeFileHandle? work =
            plan.WorkingDirectory is null && !ProcessPlanner.CanAccess(directory.Root, plan.User)
                ? LibC.Open(directory.Work, Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY)
                : null;
        (int, int)[] ownDirectory = work is null ? [] : [(Number(work), SupervisorScript.WorkDescriptor)];
        (SafeFileHandle read, SafeFileHandle write) = ProcessWatcher.Pipe();
        using SafeFileHandle goRead = read,
            goWrite = write;
        string defaultDirectory = work is null ? directory.Work : SupervisorScript.WorkByDescriptor;
        int pid = Spawner.Start(
            SupervisorScript.Arguments(plan.WorkingDirectory ?? defaultDirectory, plan),
            TaskEnvironment.Make(task, plan, directory, hasRelativePaths: work is not null, record.DependencyDirectory, options),
            [
                (Number(goRead), 0),
                (Number(stdout), 1),
                (Number(stderr), 2),
                (Number(report), SupervisorScript.ReportDescriptor),
                .. ownDirectory,
            ],
            plan.User,
            network
        );
        try
        {
            Register(plan, record, directory, pid, onStarted);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without "go", the supervisor exits when the pipe is closed.
            goRead.Dispose();
            goWrite.Dispose();
            _ = LibC.waitpid(pid, out _, 0);
            throw;
        }

        // The write can fail if the supervisor has ended. The watcher detects this.
        _ = LibC.Write(goWrite, SupervisorScript.Go);
    }

    private static void Register(
        ProcessPlan plan,
        TaskRecord record,
        TaskDirectory directory,
        int pid,
        Action<TaskRecord, SafeFileHandle> onStarted
    )
    {
        if (record.Cgroup is { } cgroup)
        {
            new TaskCgroup(cgroup).Create(plan, pid);
        }

        record = record with
        {
            BootId = ProcessTable.BootId,
            SupervisorPid = pid,
            SupervisorStartTime = ProcessTable.Read(pid)?.StartTime ?? 0,
        };
        record.Save(directory.Record);
        onStarted(record, ProcessWatcher.OpenProcess(pid) ?? throw new IOException("the supervisor ended before the command started"));
    }

    private static int Number(SafeFileHandle handle) => (int)handle.DangerousGetHandle();
}
