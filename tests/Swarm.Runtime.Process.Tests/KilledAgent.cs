// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process.Tests;

/// <summary>
/// A second process that starts a task and then waits to be killed. It is this test executable, run with a special environment variable.
/// </summary>
internal static class KilledAgent
{
    private const string RoleVariable = "SWARM_TEST_AGENT_STATE";
    private const string PointVariable = "SWARM_TEST_AGENT_DIES";
    private const string RunsName = "runs";

    public static ProcessSpec Spec => ExecutorFixture.Shell("trap 'exit 9' TERM; while :; do echo tick; sleep 0.02; done");

    /// <summary>Starts the agent and waits until its task is running.</summary>
    /// <returns>The PIDs of the agent and its task.</returns>
    public static (int Agent, string Task) StartTask(string stateDirectory)
    {
        (var read, var write) = ProcessWatcher.Pipe();
        using (read)
        {
            string[] environment =
            [
                .. Environment
                    .GetEnvironmentVariables()
                    .Cast<System.Collections.DictionaryEntry>()
                    .Select(static variable => $"{variable.Key}={variable.Value}"),
                $"{RoleVariable}={stateDirectory}",
            ];
            int agent;
            using (write)
            {
                agent = Spawner.Start([Environment.ProcessPath!], environment, [((int)write.DangerousGetHandle(), 1)], null);
            }

            // The agent writes only one line to this pipe.
            using var reader = new StreamReader(new FileStream(read, FileAccess.Read));
            return (agent, reader.ReadLine() ?? throw new InvalidOperationException("the agent crashed"));
        }
    }

    /// <summary>The points at which the agent is killed.</summary>
    public enum Point
    {
        /// <summary>The task is prepared.</summary>
        Prepared,

        /// <summary>The supervisor is running, but its PID hasn't been recorded. The agent blocks here until it is killed.</summary>
        Spawned,

        /// <summary>The supervisor has been recorded, but the agent hasn't sent "go" yet.</summary>
        Recorded,

        /// <summary>The agent has sent "go" to the supervisor.</summary>
        Gone,
    }

    /// <summary>A task that adds a line to a file each time it runs.</summary>
    public static ProcessSpec CountedSpec(string stateDirectory) =>
        ExecutorFixture.Shell($"echo run >> {Path.Combine(stateDirectory, RunsName)}; echo ran; sleep 1000");

    /// <summary>Gets the number of times the task ran.</summary>
    public static int Runs(string stateDirectory) => File.ReadAllLines(Path.Combine(stateDirectory, RunsName)).Length;

    /// <summary>Starts an agent, kills it at the given point, and waits for it to exit.</summary>
    public static async Task DieAtAsync(string stateDirectory, Point point)
    {
        string[] environment =
        [
            .. Environment
                .GetEnvironmentVariables()
                .Cast<System.Collections.DictionaryEntry>()
                .Select(static variable => $"{variable.Key}={variable.Value}"),
            $"{RoleVariable}={stateDirectory}",
            $"{PointVariable}={point}",
        ];
        int agent = Spawner.Start([Environment.ProcessPath!], environment, [], null);
        if (point == Point.Spawned)
        {
            string marker = Path.Combine(stateDirectory, "tasks", "t1", "work");
            while (!(await new ProcessScanner().ScanAsync()).ByTask[marker].Any())
            {
                TestContext.Current.CancellationToken.ThrowIfCancellationRequested();
            }

            _ = LibC.kill(agent, StopSignal.Kill);
        }

        ExecutorFixture.AwaitDeath(agent);
        _ = LibC.waitpid(agent, out _, 0);
        File.Delete(Path.Combine(stateDirectory, "tasks", "t1", "task.json.tmp"));
    }

    private static void Die(ProcessExecutorOptions options, Point point)
    {
        var executor = new ProcessExecutor(options);
        var task = new ClusterTask
        {
            Id = "t1",
            Spec = new TaskSpec { Generic = ProcessExecutor.Pack(CountedSpec(options.StateDirectory)) },
        };
        ITaskController controller = executor.CreateController(task, ITaskDependencies.None);
        controller.PrepareAsync().GetAwaiter().GetResult();
        var directory = new TaskDirectory(Path.Combine(options.StateDirectory, "tasks"), "t1");
        if (point == Point.Spawned)
        {
            // A process that opens this pipe for writing blocks until the pipe has a reader.
            System.Diagnostics.Process.Start("mkfifo", directory.Record + ".tmp").WaitForExit();
            controller.StartAsync().GetAwaiter().GetResult();
        }

        if (point is Point.Recorded or Point.Gone)
        {
            ProcessPlan plan = ProcessPlanner.Plan(task, options, null);
            SupervisorLauncher.Launch(task, plan, TaskRecord.Load(directory.Record)!, directory, options, null, (_, _) =>
            {
                if (point == Point.Recorded)
                {
                    _ = LibC.kill(Environment.ProcessId, StopSignal.Kill);
                }
            });
        }

        _ = LibC.kill(Environment.ProcessId, StopSignal.Kill);
    }

    [ModuleInitializer]
    internal static void RunAsAgent()
    {
        if (Environment.GetEnvironmentVariable(RoleVariable) is not { } stateDirectory)
        {
            return;
        }

        var options = new ProcessExecutorOptions
        {
            StateDirectory = stateDirectory,
            CgroupDirectory = "",
            DefaultUser = Environment.UserName,
        };
        if (Environment.GetEnvironmentVariable(PointVariable) is { } point)
        {
            Die(options, Enum.Parse<Point>(point));
        }

        var executor = new ProcessExecutor(options);
        var task = new ClusterTask
        {
            Id = "t1",
            Spec = new TaskSpec { Generic = ProcessExecutor.Pack(Spec) },
        };
        ITaskController controller = executor.CreateController(task, ITaskDependencies.None);
        controller.PrepareAsync().GetAwaiter().GetResult();
        controller.StartAsync().GetAwaiter().GetResult();
        ContainerStatus status = ((IContainerStatusSource)controller).GetContainerStatusAsync().GetAwaiter().GetResult()!;
        Console.WriteLine(status.Pid);
        controller.WaitAsync().GetAwaiter().GetResult();
        Environment.Exit(1);
    }
}
