// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Starts a process in a running task, with the task's environment, cgroup and network.</summary>
internal static class ExecLauncher
{
    /// <summary>Starts the requested process.</summary>
    /// <param name="task">The task, with its templates already expanded.</param>
    /// <param name="start">The client's request.</param>
    /// <param name="variables">Environment variables in addition to those in the task's spec.</param>
    /// <param name="record">The task's persisted record.</param>
    /// <param name="directory">The task's directory.</param>
    /// <param name="services">The executor's shared services.</param>
    /// <param name="network">The task's network namespace, or null for the host network.</param>
    /// <returns>The running process.</returns>
    /// <exception cref="TaskControllerException">The program cannot run on this node. The message explains why.</exception>
    /// <exception cref="IOException">The launch failed. No process is left running.</exception>
    public static ProcessExec Launch(
        ClusterTask task,
        ExecStart start,
        IEnumerable<string> variables,
        TaskRecord record,
        TaskDirectory directory,
        RunServices services,
        TaskNamespace? network
    )
    {
        ProcessPlan plan = ProcessPlanner.Plan(
            CreateTask(task, start),
            services.Options,
            record.FindServiceUser(directory),
            directory.Work
        );
        plan = plan with { Environment = [.. variables, .. plan.Environment] };
        using SafeFileHandle? work =
            plan.WorkingDirectory is null && !ProcessPlanner.CanAccess(directory.Root, plan.User)
                ? LibC.Open(directory.Work, Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY)
                : null;
        (SafeFileHandle read, SafeFileHandle write) = ProcessWatcher.Pipe();
        using SafeFileHandle goRead = read,
            goWrite = write;
        using var files = ExecFiles.Create(start.TerminalSize, plan.User);
        List<(int, int)> descriptors = [(Number(goRead), ExecScript.GoDescriptor), .. files.Descriptors];
        if (work is not null)
        {
            descriptors.Add((Number(work), SupervisorScript.WorkDescriptor));
        }

        string defaultDirectory = work is null ? directory.Work : SupervisorScript.WorkDescriptorPath;
        int pid = Spawner.Start(
            ExecScript.Arguments(plan.WorkingDirectory ?? defaultDirectory, plan),
            TaskEnvironment.Make(task, plan, directory, hasRelativePaths: work is not null, record.DependencyDirectory, services.Options),
            descriptors,
            plan.User,
            network,
            files.TerminalPath,
            record.Cgroup
        );
        try
        {
            if (record.Cgroup is { } cgroup)
            {
                new TaskCgroup(cgroup).Add(pid);
            }

            SafeFileHandle process = ProcessWatcher.OpenProcess(pid)
                ?? throw new IOException("the process exited before the program started");
            var streams = new ExecStreams(pid, process, files.TakeInput(), files.TakeOutputs());
            var exec = new ProcessExec(pid, streams, files.TerminalPath is not null, services);

            // The write can fail if the shell has already exited, in which case the exec completes immediately.
            _ = LibC.Write(goWrite, SupervisorScript.Go);
            return exec;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Without "go", the shell exits when the pipe is closed.
            goRead.Dispose();
            goWrite.Dispose();
            _ = LibC.waitpid(pid, out _, 0);
            throw;
        }
    }

    // Represents the exec as a task, so that the planner applies the same rules and defaults as for the main command.
    public static ClusterTask CreateTask(ClusterTask task, ExecStart start)
    {
        ProcessSpec spec = ProcessPlanner.ReadSpec(task).Clone();
        spec.Command = start.Command.FirstOrDefault() ?? "";
        spec.Args.Clear();
        spec.Args.AddRange(start.Command.Skip(1));
        if (start.TerminalSize is not null)
        {
            spec.Env.Add("TERM=xterm");
        }

        spec.Env.AddRange(start.Env);
        spec.Dir = start.Dir.Length > 0 ? start.Dir : spec.Dir;
        spec.User = start.User.Length > 0 ? start.User : spec.User;
        return task.WithSpec(task.Spec.WithGeneric(ProcessExecutor.Pack(spec)));
    }

    private static int Number(SafeFileHandle handle) => (int)handle.DangerousGetHandle();
}

/// <summary>
/// The shell script that launches a program in a running task. It waits for the agent to add it to the task's cgroup, changes to the
/// working directory, and execs the program.
/// </summary>
/// <remarks>
/// Descriptor 9 is a pipe from the agent. If it closes without a "go" line, nothing is started. Descriptor 8 is the task's working
/// directory, passed when the user cannot traverse its parent directories.
/// </remarks>
internal static class ExecScript
{
    public const int GoDescriptor = 9;

    private static readonly string Text = """
        read -r SWARM_SUPERVISOR_WORD <&9 || exit 125
        exec 9<&-
        cd "$1" || exit 126
        [ "$1" != /proc/self/fd/8 ] || cd -P .
        exec 8<&-
        shift
        exec "$@"
        """.ReplaceLineEndings("\n");

    public static List<string> Arguments(string workingDirectory, ProcessPlan plan) =>
        [
            SupervisorScript.Shell,
            "-c",
            SupervisorScript.FirstLine(plan) + Text,
            "swarm-exec",
            workingDirectory,
            plan.Program,
            .. plan.Arguments,
        ];
}
