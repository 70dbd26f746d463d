// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client.Tests;

public sealed class BatchJobRunProgressTests
{
    private readonly Service _job = TestObjects.Service();

    public BatchJobRunProgressTests()
    {
        _job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 3, MaxConcurrent = 3 };
        _job.JobStatus = BatchJobRuns.StartNext(_job, new Timestamp());
    }

    [Fact]
    public void Of_SomeTasksRun_CountsOnlyTheCurrentRun()
    {
        ClusterTask old = Task("old", 0, TaskState.Complete);
        old.JobIteration = null;
        ServiceProgress progress = ServiceProgress.Of(_job, [old, Task("a", 0, TaskState.Complete), Task("b", 1, TaskState.Running)]);

        Assert.Equal(new ServiceProgress("s1", "web", 3, 1, 1, ServicePhase.Converging, "") { IsBatchJob = true }, progress);
    }

    [Fact]
    public void Of_AllTasksHaveCompleted_IsConverged()
    {
        // The first task's node was unreachable for a while, so slot 0 was completed twice.
        ClusterTask[] tasks = [.. new ulong[] { 0, 0, 1, 2 }.Select((slot, i) => Task($"t{i}", slot, TaskState.Complete))];

        Assert.Equal((3UL, ServicePhase.Converged), (ServiceProgress.Of(_job, tasks).Updated, ServiceProgress.Of(_job, tasks).Phase));
        Assert.Equal(ServicePhase.Converging, ServiceProgress.Of(_job, tasks[..3]).Phase);
    }

    [Fact]
    public void Of_TaskFailedForGood_IsStoppedWhenTheOthersHaveEnded()
    {
        _job.Spec.Task.Restart = new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.None };
        ClusterTask failed = Task("a", 0, TaskState.Failed);
        failed.DesiredState = TaskState.Shutdown;
        failed.Status.Err = "exit 3";

        Assert.Equal(ServicePhase.Converging, ServiceProgress.Of(_job, [failed, Task("b", 1, TaskState.Running)]).Phase);

        // The last task has not started yet.
        Assert.Equal(ServicePhase.Converging, ServiceProgress.Of(_job, [failed, Task("b", 1, TaskState.Complete)]).Phase);

        ServiceProgress ended = ServiceProgress.Of(_job, [failed, Task("b", 1, TaskState.Complete), Task("c", 2, TaskState.Complete)]);
        Assert.Equal(ServicePhase.Stopped, ended.Phase);
        MessageAssert.Mentions(ended.Reason, "web.0", "not be restarted", "'none'", "exit 3");
    }

    [Fact]
    public void Of_FirstTaskFailedOnSeveralNodes_CountsAllItsAttempts()
    {
        // A replicated job's slots start at 0. In a global service, slot 0 means that each node is a slot.
        _job.Spec.ReplicatedJob.TotalCompletions = 1;
        _job.Spec.Task.Restart = new RestartPolicy { Condition = RestartPolicy.Types.RestartCondition.Any, MaxAttempts = 1 };
        ClusterTask[] tasks = [Task("a", 0, TaskState.Failed), Task("b", 0, TaskState.Failed)];
        Array.ForEach(tasks, static t => t.DesiredState = TaskState.Shutdown);
        tasks[1].NodeId = "n2";

        ServiceProgress progress = ServiceProgress.Of(_job, tasks);

        Assert.Equal(ServicePhase.Stopped, progress.Phase);
        Assert.Equal("web.0 failed 2 times and will not be restarted (the limit is 1 restart)", progress.Reason);
    }

    [Fact]
    public void Of_ScheduledJob_WaitsForItsFirstRun()
    {
        _job.JobStatus = BatchJobRuns.CreateWaiting(0);

        ServiceProgress progress = ServiceProgress.Of(_job, []);
        Assert.Equal((ServicePhase.Converged, "the first run has not started"), (progress.Phase, progress.Reason));
    }

    private ClusterTask Task(string id, ulong slot, TaskState state)
    {
        ClusterTask task = TestObjects.Task(id, _job, slot, state);
        task.DesiredState = TaskState.Complete;
        task.JobIteration = _job.JobStatus.JobIteration;
        return task;
    }
}
