// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Starts a program in a running task. It gets the variables, cgroup and network of the task.</summary>
internal static class ExecLauncher
{
    /// <summary>Starts a program.</summary>
    /// <param name="task">The task, without templates.</param>
    /// <param name="start">The request of the client.</param>
    /// <param name="variables">The variables of the task that do not come from its specification.</param>
    /// <param name="record">The stored record of the task.</param>
    /// <param name="directory">The task's directory.</param>
    /// <param name="services">The shared objects of the executor.</param>
    /// <param name="network">The network of the task. Null for the network of the machine.</param>
    /// <returns>The running program.</returns>
    /// <exception cref="TaskControllerException">The program cannot run on this node. The message contains the reason.</exception>
    /// <exception cref="IOException">The start failed. No process runs.</exception>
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

        string defaultDirectory = work is null ? directory.Work : SupervisorScript.WorkByDescriptor;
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

            SafeFileHandle process = ProcessWatcher.OpenProcess(pid) ?? throw new IOException("the program ended before it was started");
            var streams = new ExecStreams(pid, process, files.TakeInput(), files.TakeOutputs());
            var exec = new ProcessExec(pid, streams, files.TerminalPath is not null, services);

            // The write can fail if the shell has ended. Then the program ends immediately.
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

    // The planner then applies the same rules and defaults as for the command of the task.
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
/// The shell script that starts a program in a running task. It waits until the agent has added it to the cgroup of the task. Then it
/// changes to the working directory and replaces itself with the program.
/// </summary>
/// <remarks>Descriptor 9 is a pipe from the agent. If the agent closes it without the line "go", nothing is started. Descriptor 8 is the
/// task's own directory, if the user of the program cannot enter the directories above it.</remarks>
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
