// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Tests.Agents;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tests;

/// <summary>Tests the result of a run whose executor reports its exit at once.</summary>
public sealed class RunSupervisionTests
{
    [Fact]
    public void Output_TricklesAfterTheExit_DoesNotWithholdTheResult()
    {
        TaskExit exit = Run(new TaskExitException(3), outputBytes: 1000);

        Assert.Equal((Outcome.Exited, 3), (exit.Outcome, exit.ExitCode));
    }

    [Fact]
    public void Timeout_ExecutorEnforcesItBeforeTheAgentsDeadline_IsReportedAsTimedOut()
    {
        TaskExit exit = Run(new TaskExitException(137) { IsTimedOut = true }, outputBytes: 1);

        Assert.Equal((Outcome.TimedOut, 137), (exit.Outcome, exit.ExitCode));
    }

    private static TaskExit Run(TaskExitException exit, int outputBytes)
    {
        ClusterTask task = Samples.Task("t1", serviceId: "");
        task.ServiceAnnotations = new Annotations
        {
            Name = "run",
            Labels = { [TaskSettings.TimeoutLabel.Name] = "30s", [TaskSettings.MaxOutputLabel.Name] = "1000" },
        };
        var manager = new FakeManager("a:1") { Assigned = () => Samples.Complete("1", Samples.Put(task.Clone())) };
        var world = new AgentWorld(7, manager);
        world.Executors = [new Executor(assigned => new Controller(assigned, exit, outputBytes, world.Host.Time))];

        world.Start().For(TimeSpan.FromMinutes(2));

        Assert.Equal(TaskState.Failed, manager.Session.Last("t1")!.State);
        return TaskExits.Of(manager.Session.Last("t1")!);
    }

    private sealed class Executor(Func<ClusterTask, ITaskController> create) : ExecutorBase("fake")
    {
        public override Task ReconcileAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
            Task.CompletedTask;

        protected override ITaskController CreateControllerCore(ClusterTask task, ITaskDependencies dependencies) => create(task);
    }

    private sealed class Controller(ClusterTask task, TaskExitException exit, int outputBytes, TimeProvider time)
        : TaskControllerBase(task),
            ITaskAttachSource
    {
        public Task<IAsyncEnumerable<ExecChunk>> AttachAsync(
            ReadOnlyMemory<byte> input,
            long maxOutputBytes,
            CancellationToken cancellationToken = default
        ) => Task.FromResult(TrickleAsync(cancellationToken));

        protected override Task OnPrepareAsync(CancellationToken stop) => Task.CompletedTask;

        protected override Task OnStartAsync(CancellationToken stop) => Task.CompletedTask;

        protected override Task OnWaitAsync(CancellationToken stop) => Task.FromException(exit);

        protected override Task OnShutdownAsync(CancellationToken stop) => Task.CompletedTask;

        protected override Task OnRemoveAsync(CancellationToken stop) => Task.CompletedTask;

        private async IAsyncEnumerable<ExecChunk> TrickleAsync([EnumeratorCancellation] CancellationToken cancellationToken)
        {
            for (int i = 0; i < outputBytes; i++)
            {
                await Task.Delay(TimeSpan.FromSeconds(10), time, cancellationToken);
                yield return new ExecChunk(LogStream.Stdout, new byte[1]);
            }
        }
    }
}
