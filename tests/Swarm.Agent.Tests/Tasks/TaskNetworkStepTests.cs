// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Tasks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Tasks;

/// <summary>Tests when a task leaves its networks.</summary>
public sealed class TaskNetworkStepTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly DateTimeOffset _now = Samples.Start;

    [Fact]
    public void Next_RunningTaskMustStop_DrainsOnceBeforeTheShutdown()
    {
        TaskManagerMachine machine = Create(TaskState.Running, TaskState.Shutdown);
        Assert.Equal(TaskStepKind.Drain, machine.Next(_now).Kind);
        machine.Drained();
        Operates(machine, TaskOperation.Shutdown);
        machine.OperationCompleted(new TaskOutcome(TaskOperation.Shutdown, TaskOutcomeKind.Temporary, "busy"), false, default, _now);
        Save(machine);

        Assert.Equal(new TaskStep(TaskStepKind.Operate, TaskOperation.Shutdown), machine.Next(_now + Second));
    }

    [Theory]
    [InlineData(TaskState.Preparing)]
    [InlineData(TaskState.Starting)]
    public void Next_TaskThatDoesNotRunYetMustStop_HasNoConnectionsToDrain(TaskState state) =>
        Operates(Create(state, TaskState.Shutdown), TaskOperation.Shutdown);

    [Fact]
    public void Terminate_DuringTheDrain_SkipsTheShutdown()
    {
        TaskManagerMachine machine = Create(TaskState.Running, TaskState.Shutdown);
        Assert.Equal(TaskStepKind.Drain, machine.Next(_now).Kind);
        Assert.False(machine.IsTerminating);
        machine.Terminate();
        Assert.True(machine.IsTerminating);
        machine.Drained();

        Operates(machine, TaskOperation.Terminate);
    }

    [Fact]
    public void Drain_ContainerOfAUser_ContinuesUntilTheManagerEndsIt()
    {
        ClusterTask task = FakeNetworks.CreateTask("t1");
        task.Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec { ContainerId = "c1" } };
        TaskManagerMachine machine = Create(task, TaskState.Running, isAssigned: true);
        machine.Drain();
        machine.Terminate();
        Assert.False(machine.IsTerminating);
        Operates(machine, TaskOperation.Wait);

        machine.Unassign();
        Save(machine);
        Assert.Equal(TaskStepKind.Drain, machine.Next(_now).Kind);
    }

    [Fact]
    public void Next_WorkHasEnded_SavesTheStateAndThenReleases()
    {
        TaskManagerMachine machine = Create(TaskState.Running, TaskState.Running);
        machine.OperationCompleted(TaskOutcome.Success(TaskOperation.Wait), false, default, _now);
        Assert.Equal(TaskState.Complete, Save(machine));
        Assert.True(machine.IsTerminalStateSaved);
        Assert.False(machine.IsFinished);
        Assert.Equal(TaskStepKind.Release, machine.Next(_now).Kind);
        machine.ReleaseCompleted(true, _now);

        Assert.True(machine.IsFinished);
        Assert.Equal(new TaskStep(TaskStepKind.Wait), machine.Next(_now));
    }

    [Fact]
    public void ReleaseCompleted_KeepsFailing_IsGivenUpAfterFiveTriesAndTheTaskIsRemoved()
    {
        TaskManagerMachine machine = Create(TaskState.Shutdown, TaskState.Remove, isAssigned: false);
        DateTimeOffset now = _now;
        for (int i = 0; i < 5; i++)
        {
            Assert.Equal(TaskStepKind.Release, machine.Next(now).Kind);
            machine.ReleaseCompleted(false, now);
            DateTimeOffset? next = i < 4 ? now + Second : null;
            Assert.Equal(next, machine.Next(now).Until);
            now += Second;
        }

        Assert.Equal(TaskStepKind.Remove, machine.Next(now).Kind);
    }

    [Fact]
    public void Next_NetworkWithoutAddresses_NeedsNoSteps()
    {
        ClusterTask task = Samples.Task("t1", TaskState.Shutdown);
        task.Networks.Add(new Api.Objects.NetworkAttachment { Network = new Api.Objects.Network { Id = "host" } });

        Operates(Create(task, TaskState.Running, isAssigned: true), TaskOperation.Shutdown);
    }

    private static TaskManagerMachine Create(TaskState state, TaskState desired, bool isAssigned = true) =>
        Create(FakeNetworks.CreateTask("t1", desired), state, isAssigned);

    private static TaskManagerMachine Create(ClusterTask task, TaskState state, bool isAssigned)
    {
        var machine = new TaskManagerMachine(new StoredTask(task, new ClusterTaskStatus { State = state }, isAssigned), true, Second);
        machine.ControllerCreated();
        return machine;
    }

    private TaskState Save(TaskManagerMachine machine)
    {
        TaskStep step = machine.Next(_now);
        Assert.Equal(TaskStepKind.Save, step.Kind);
        machine.Saved(step.Value!);
        return step.Value!.Status!.State;
    }

    private void Operates(TaskManagerMachine machine, TaskOperation operation) =>
        Assert.Equal(new TaskStep(TaskStepKind.Operate, operation), machine.Next(_now));
}
