// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Tasks;

namespace Swarm.EngineApi.Tests.Tasks;

/// <summary>The Docker CLI only shows a task's error, not its message.</summary>
public sealed class TaskMappingTests
{
    [Theory]
    [InlineData(TaskState.New, "waiting for networks: no free address", "", "waiting for networks: no free address")]
    [InlineData(TaskState.Running, "started", "", "")]
    [InlineData(
        TaskState.Failed,
        "failed [swarm.reason=container-unhealthy]",
        "unhealthy container: the health check exited with code 1",
        "dockerexec: unhealthy container: the health check exited with code 1"
    )]
    public void ToDocker_ReasonOfATask_IsItsError(TaskState state, string message, string error, string shown)
    {
        ClusterTask task = Create(
            "a",
            1,
            new ClusterTaskStatus
            {
                State = state,
                Message = message,
                Err = error,
            }
        );

        Assert.Equal(shown, TaskMapping.ToDocker(task).Status.Err);
        Assert.DoesNotContain("[swarm.", TaskMapping.ToDocker(task).Status.Message, StringComparison.Ordinal);
    }

    // Otherwise 'docker service create' gives no reason when a task keeps failing.
    [Fact]
    public void ToDocker_TaskStartsAfterAFailure_HasTheErrorOfThePreviousTask()
    {
        ClusterTask failed = Create("a", 1, new ClusterTaskStatus { State = TaskState.Failed, Err = "task: non-zero exit (3)" });
        ClusterTask next = Create("b", 2, new ClusterTaskStatus { State = TaskState.Ready });

        Assert.Equal("previous task: task: non-zero exit (3)", TaskMapping.ToDocker(next, [failed, next]).Status.Err);
        Assert.Equal("", TaskMapping.ToDocker(next).Status.Err);
    }

    // The Docker CLI waits for the task to be running, even if its restart condition is "none".
    [Fact]
    public void ToDocker_TaskOfAServiceHasCompleted_SaysWhyTheCommandWaits()
    {
        ClusterTask ended = Create("a", 1, new ClusterTaskStatus { State = TaskState.Complete });
        ClusterTask ofJob = ended.WithJobIteration(new() { Index = 1 });

        Assert.StartsWith("the task exited", TaskMapping.ToDocker(ended, [ended]).Status.Err, StringComparison.Ordinal);
        Assert.Equal(("", ""), (TaskMapping.ToDocker(ended).Status.Err, TaskMapping.ToDocker(ofJob, [ofJob]).Status.Err));
    }

    private static ClusterTask Create(string id, long time, ClusterTaskStatus status) =>
        new()
        {
            Id = id,
            Meta = new Meta { CreatedAt = new Timestamp { Seconds = time } },
            Status = status,
            DesiredState = TaskState.Running,
        };
}
