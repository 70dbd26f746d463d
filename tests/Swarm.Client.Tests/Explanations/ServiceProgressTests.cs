// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client.Tests;

public sealed class ServiceProgressTests
{
    [Fact]
    public void Of_UpdateHasStartedAfterAJob_NoLongerWaitsForIt()
    {
        Service old = TestObjects.Service();
        Service service = TestObjects.Service().WithSpecVersion(new ObjectVersion { Index = 6 });
        service.Spec.Task.Container.Image = "new";
        service.Spec.Annotations.Labels[TaskSettings.StartAfterLabel] = "migrate" + TaskSettings.CompletionSuffix;
        ClusterTask second = TestObjects.Task("b", old, 2);

        MessageAssert.Mentions(ServiceProgress.Of(service, [TestObjects.Task("a", old), second]).Reason, "update will start", "migrate");
        Assert.Equal("", ServiceProgress.Of(service, [TestObjects.Task("a", service), second]).Reason);
    }

    [Fact]
    public void Of_AllRun_IsConverged()
    {
        Service service = TestObjects.Service();

        ServiceProgress progress = ServiceProgress.Of(service, [TestObjects.Task("a", service), TestObjects.Task("b", service, 2)]);

        Assert.Equal(new ServiceProgress("s1", "web", 2, 2, 2, ServicePhase.Converged, ""), progress);
    }

    [Fact]
    public void Of_OnlyTheTokenOfTheRegistryIsNew_IsConverged()
    {
        Service old = TestObjects.Service();
        Service service = TestObjects.Service().WithSpecVersion(new ObjectVersion { Index = 6 });
        service.Spec.Task.Container.PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = "new" };

        ServiceProgress progress = ServiceProgress.Of(service, [TestObjects.Task("a", old), TestObjects.Task("b", old, 2)]);

        Assert.Equal(ServicePhase.Converged, progress.Phase);
    }

    [Fact]
    public void Of_OneWaits_SaysWhy()
    {
        Service service = TestObjects.Service();
        ClusterTask waiting = TestObjects.Task(
            "b",
            service,
            2,
            TaskState.Pending,
            "",
            "no suitable node (insufficient resources on 2 nodes)"
        );

        ServiceProgress progress = ServiceProgress.Of(service, [TestObjects.Task("a", service), waiting]);

        Assert.Equal(ServicePhase.Converging, progress.Phase);
        Assert.Equal(1UL, progress.Running);
        Assert.Equal("web.2: no suitable node (insufficient resources on 2 nodes)", progress.Reason);
    }

    [Fact]
    public void Of_NothingWaits_TellsTheLastFailure()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask failed = TestObjects.Task("a", service, 1, TaskState.Failed, err: "exit 3");
        failed.DesiredState = TaskState.Shutdown;

        Assert.Equal("web.1: exit 3", ServiceProgress.Of(service, [failed]).Reason);
    }

    [Fact]
    public void Of_TasksOfAnOlderSpec_DoNotCount()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask old = TestObjects.Task("a", service);
        old.SpecVersion = new ObjectVersion { Index = 4 };
        old.Spec = TestObjects.Process("/bin/x");

        Assert.Equal(ServicePhase.Converging, ServiceProgress.Of(service, [old]).Phase);

        old.Spec = service.Spec.Task;
        Assert.Equal(ServicePhase.Converged, ServiceProgress.Of(service, [old]).Phase);
    }

    [Fact]
    public void Of_TooMany_IsNotConverged()
    {
        Service service = TestObjects.Service(replicas: 1);

        Assert.Equal(
            ServicePhase.Converging,
            ServiceProgress.Of(service, [TestObjects.Task("a", service), TestObjects.Task("b", service)]).Phase
        );
    }

    [Theory]
    [InlineData(UpdateStatus.Types.UpdateState.Updating, ServicePhase.Converging)]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackStarted, ServicePhase.Converging)]
    [InlineData(UpdateStatus.Types.UpdateState.Paused, ServicePhase.Paused)]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackPaused, ServicePhase.Paused)]
    [InlineData(UpdateStatus.Types.UpdateState.Completed, ServicePhase.Converged)]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackCompleted, ServicePhase.RolledBack)]
    public void Of_Update_DecidesThePhase(UpdateStatus.Types.UpdateState state, ServicePhase phase)
    {
        Service service = TestObjects.Service(replicas: 1);
        service.UpdateStatus = new UpdateStatus { State = state, Message = "because" };

        Assert.Equal(phase, ServiceProgress.Of(service, [TestObjects.Task("a", service)]).Phase);
    }

    [Fact]
    public void Of_RollbackThatAUserRequested_IsConverged()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.PreviousSpec = TestObjects.Spec("web", replicas: 3);
        service.UpdateStatus = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.RollbackCompleted,
            Message = "rollback completed",
        };

        Assert.Equal(ServicePhase.Converged, ServiceProgress.Of(service, [TestObjects.Task("a", service)]).Phase);
    }

    [Theory]
    [InlineData(
        UpdateStatus.Types.UpdateState.RollbackCompleted,
        "update rolled back",
        ServicePhase.RolledBack,
        "the update failed (exit 3)"
    )]
    [InlineData(UpdateStatus.Types.UpdateState.Paused, "update paused", ServicePhase.Paused, "the update failed (exit 3)")]
    [InlineData(UpdateStatus.Types.UpdateState.RollbackPaused, "rollback paused", ServicePhase.Paused, "the rollback failed (exit 3)")]
    [InlineData(
        UpdateStatus.Types.UpdateState.RollbackStarted,
        "update rolled back",
        ServicePhase.Converging,
        "rolling back because the update failed (exit 3)"
    )]
    public void Of_FailedUpdate_ContainsTheErrorOfTheFailedTask(
        UpdateStatus.Types.UpdateState state,
        string message,
        ServicePhase phase,
        string reason
    )
    {
        Service service = TestObjects.Service(replicas: 1);
        service.UpdateStatus = new UpdateStatus { State = state, Message = message + " due to failure or early termination of task bad" };
        ClusterTask failed = TestObjects.Task("bad", service, 1, TaskState.Failed, err: "exit 3");
        failed.DesiredState = TaskState.Shutdown;
        failed.SpecVersion = new ObjectVersion { Index = 7 };

        ServiceProgress progress = ServiceProgress.Of(service, [failed, TestObjects.Task("a", service)]);

        Assert.Equal((phase, reason), (progress.Phase, progress.Reason));
    }

    [Fact]
    public void Of_OldTasksOfAFailedUpdate_CountAsRunningButNotAsUpdated()
    {
        Service service = TestObjects.Service(replicas: 2);
        ClusterTask old = TestObjects.Task("a", service);
        old.SpecVersion = new ObjectVersion { Index = 4 };
        old.Spec = TestObjects.Process("/bin/x");

        ServiceProgress progress = ServiceProgress.Of(service, [old, TestObjects.Task("b", service, 2, TaskState.Starting)]);

        Assert.Equal((1UL, 0UL), (progress.Running, progress.Updated));
    }

    [Fact]
    public void Of_ErrorOfAnOlderSpec_IsNotTheReason()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask failed = TestObjects.Task("a", service, 1, TaskState.Failed, err: "exit 3");
        failed.DesiredState = TaskState.Shutdown;
        failed.SpecVersion = new ObjectVersion { Index = 4 };
        failed.Spec = TestObjects.Process("/bin/x");

        Assert.Equal("", ServiceProgress.Of(service, [failed, TestObjects.Task("b", service, 1, TaskState.Starting)]).Reason);
    }

    [Theory]
    [InlineData(2, "web.1 failed 3 times and will not be restarted (the limit is 2 restarts): exit 3")]
    [InlineData(3, "")]
    public void Of_RestartsAreUsedUp_IsStopped(ulong max, string reason)
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Restart = new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.Any, MaxAttempts = max };
        ClusterTask[] tasks = [.. new[] { "a", "b", "c" }.Select(id => TestObjects.Task(id, service, 1, TaskState.Failed, err: "exit 3"))];
        Array.ForEach(tasks, static t => t.DesiredState = TaskState.Shutdown);

        ServiceProgress progress = ServiceProgress.Of(service, tasks);

        Assert.Equal(reason.Length > 0 ? ServicePhase.Stopped : ServicePhase.Converging, progress.Phase);
        Assert.Equal(reason.Length > 0 ? reason : "web.1: exit 3", progress.Reason);
    }

    [Theory]
    [InlineData(RestartPolicy.Types.RestartCondition.None, ServicePhase.Converged)]
    [InlineData(RestartPolicy.Types.RestartCondition.OnFailure, ServicePhase.Converged)]
    [InlineData(RestartPolicy.Types.RestartCondition.Any, ServicePhase.Converging)]
    public void Of_TaskCompleted_IsConvergedIfItIsNotRestarted(RestartPolicy.Types.RestartCondition condition, ServicePhase phase)
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Restart = new RestartPolicy { Condition = condition };
        ClusterTask completed = TestObjects.Task("a", service, 1, TaskState.Complete);
        completed.DesiredState = TaskState.Shutdown;

        Assert.Equal(phase, ServiceProgress.Of(service, [completed]).Phase);
    }

    [Fact]
    public void Of_WorkThatEndsAtOnce_SaysWhyItDoesNotConverge()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask ended = TestObjects.Task("a", service, 1, TaskState.Complete);
        ended.DesiredState = TaskState.Shutdown;
        ClusterTask next = TestObjects.Task("b", service, 1, TaskState.Ready);
        const string Reason = "web.1: the task exited without an error, but service tasks are expected to keep running";

        Assert.Equal(Reason, ServiceProgress.Of(service, [ended]).Reason);
        Assert.Equal(Reason, ServiceProgress.Of(service, [ended, next]).Reason);
    }

    [Fact]
    public void Of_Global_CountsTheNodesItIsOn()
    {
        Service service = TestObjects.Service();
        service.Spec.Global = new GlobalService();

        Assert.Equal(ServicePhase.Converging, ServiceProgress.Of(service, []).Phase);
        Assert.Equal(ServicePhase.Converged, ServiceProgress.Of(service, [TestObjects.Task("a", service, 0)]).Phase);
    }

    [Fact]
    public void Reason_OfATaskThatWaitsForAService_NamesTheService()
    {
        ClusterTask task = TestObjects.Task("a", TestObjects.Service(), 1, TaskState.Ready);
        task.DesiredState = TaskState.Ready;
        task.Annotations = new Annotations { Labels = { [TaskSettings.StartAfterLabel] = "database" } };
        Assert.Equal("starts after database", task.GetProblem());

        task.DesiredState = TaskState.Running;
        Assert.Equal("", task.GetProblem());
    }

    [Theory]
    [InlineData("pending task scheduling", "")]
    [InlineData("waiting for something new", "waiting for something new")]
    public void Reason_OfAWaitingTask_LeavesOutTheUsual(string message, string reason)
    {
        ClusterTask task = TestObjects.Task("a", TestObjects.Service(), 1, TaskState.Pending);
        task.Status.Message = message;

        Assert.Equal(reason, task.GetProblem());
    }
}
