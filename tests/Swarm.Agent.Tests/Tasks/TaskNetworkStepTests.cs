// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Tasks;
using Swarm.Agent.Tests.Fakes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Tests.Tasks;

/// <summary>Tests when a task leaves its networks.</summary>
public sealed class TaskNetworkStepTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private readonly DateTimeOffset _now = Samples.Start;

    [Fact]
    public void Next_RunningTaskMustStop_DrainsOnceBeforeTheShutdown()
    {
        TaskManagerCore core = Create(TaskState.Running, TaskState.Shutdown);
        Assert.Equal(TaskStepKind.Drain, core.Next(_now).Kind);
        core.Drained();
        Operates(core, TaskOperation.Shutdown);
        core.Ended(new TaskOutcome(TaskOperation.Shutdown, TaskOutcomeKind.Temporary, "busy"), false, default, _now);
        Save(core);

        Assert.Equal(new TaskStep(TaskStepKind.Operate, TaskOperation.Shutdown), core.Next(_now + Second));
    }

    [Theory]
    [InlineData(TaskState.Preparing)]
    [InlineData(TaskState.Starting)]
    public void Next_TaskThatDoesNotRunYetMustStop_HasNoConnectionsToDrain(TaskState state) =>
        Operates(Create(state, TaskState.Shutdown), TaskOperation.Shutdown);

    [Fact]
    public void Terminate_DuringTheDrain_SkipsTheShutdown()
    {
        TaskManagerCore core = Create(TaskState.Running, TaskState.Shutdown);
        Assert.Equal(TaskStepKind.Drain, core.Next(_now).Kind);
        Assert.False(core.IsTerminating);
        core.Terminate();
        Assert.True(core.IsTerminating);
        core.Drained();

        Operates(core, TaskOperation.Terminate);
    }

    [Fact]
    public void Drain_ContainerOfAUser_ContinuesUntilTheManagerEndsIt()
    {
        ClusterTask task = FakeNetworks.CreateTask("t1");
        task.Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec { ContainerId = "c1" } };
        TaskManagerCore core = Create(task, TaskState.Running, isAssigned: true);
        core.Drain();
        core.Terminate();
        Assert.False(core.IsTerminating);
        Operates(core, TaskOperation.Wait);

        core.Unassign();
        Save(core);
        Assert.Equal(TaskStepKind.Drain, core.Next(_now).Kind);
    }

    [Fact]
    public void Next_WorkHasEnded_SavesTheStateAndThenReleases()
    {
        TaskManagerCore core = Create(TaskState.Running, TaskState.Running);
        core.Ended(TaskOutcome.Success(TaskOperation.Wait), false, default, _now);
        Assert.Equal(TaskState.Complete, Save(core));
        Assert.True(core.HasEnded);
        Assert.False(core.IsFinished);
        Assert.Equal(TaskStepKind.Release, core.Next(_now).Kind);
        core.ReleaseEnded(true, _now);

        Assert.True(core.IsFinished);
        Assert.Equal(new TaskStep(TaskStepKind.Wait), core.Next(_now));
    }

    [Fact]
    public void ReleaseEnded_KeepsFailing_IsGivenUpAfterFiveTriesAndTheTaskIsRemoved()
    {
        TaskManagerCore core = Create(TaskState.Shutdown, TaskState.Remove, isAssigned: false);
        DateTimeOffset now = _now;
        for (int i = 0; i < 5; i++)
        {
            Assert.Equal(TaskStepKind.Release, core.Next(now).Kind);
            core.ReleaseEnded(false, now);
            DateTimeOffset? next = i < 4 ? now + Second : null;
            Assert.Equal(next, core.Next(now).Until);
            now += Second;
        }

        Assert.Equal(TaskStepKind.Remove, core.Next(now).Kind);
    }

    [Fact]
    public void Next_NetworkWithoutAddresses_NeedsNoSteps()
    {
        ClusterTask task = Samples.Task("t1", TaskState.Shutdown);
        task.Networks.Add(new Api.Objects.NetworkAttachment { Network = new Api.Objects.Network { Id = "host" } });

        Operates(Create(task, TaskState.Running, isAssigned: true), TaskOperation.Shutdown);
    }

    private static TaskManagerCore Create(TaskState state, TaskState desired, bool isAssigned = true) =>
        Create(FakeNetworks.CreateTask("t1", desired), state, isAssigned);

    private static TaskManagerCore Create(ClusterTask task, TaskState state, bool isAssigned)
    {
        var core = new TaskManagerCore(new StoredTask(task, new ClusterTaskStatus { State = state }, isAssigned), true, Second);
        core.ControllerCreated();
        return core;
    }

    private TaskState Save(TaskManagerCore core)
    {
        TaskStep step = core.Next(_now);
        Assert.Equal(TaskStepKind.Save, step.Kind);
        core.Saved(step.Value!);
        return step.Value!.Status!.State;
    }

    private void Operates(TaskManagerCore core, TaskOperation operation) =>
        Assert.Equal(new TaskStep(TaskStepKind.Operate, operation), core.Next(_now));
}
