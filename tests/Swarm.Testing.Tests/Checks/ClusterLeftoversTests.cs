// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Testing.Tests;

/// <summary>Tests that exactly those objects that the managers should have deleted are reported.</summary>
public sealed class ClusterLeftoversTests
{
    private static readonly Cluster Cluster = new()
    {
        Id = "cluster",
        Spec = new ClusterSpec
        {
            Annotations = new Annotations { Name = SwarmDefaults.ClusterName },
            Orchestration = new OrchestrationConfig { TaskHistoryRetentionLimit = 2 },
        },
    };

    [Fact]
    public void Find_TasksWithinTheLimit_NothingIsFound() =>
        Assert.Null(Find(Service("web"), Task("1", TaskState.Shutdown, TaskState.Failed), Task("2", TaskState.Running, TaskState.Running)));

    [Fact]
    public void Find_MoreTasksThanTheLimit_SlotIsReported()
    {
        string? found = Find(
            Service("web"),
            Task("1", TaskState.Shutdown, TaskState.Failed),
            Task("2", TaskState.Shutdown, TaskState.Failed),
            Task("3", TaskState.Running, TaskState.Running)
        );

        Assert.Contains("has 3 tasks, but should keep only 2", found, StringComparison.Ordinal);
    }

    [Fact]
    public void Find_RestartAttemptsNeedMoreHistory_NothingIsFound() =>
        Assert.Null(
            Find(
                Service("web", attempts: 3),
                Task("1", TaskState.Shutdown, TaskState.Failed),
                Task("2", TaskState.Shutdown, TaskState.Failed),
                Task("3", TaskState.Shutdown, TaskState.Failed),
                Task("4", TaskState.Running, TaskState.Running)
            )
        );

    [Fact]
    public void Find_RemovedServiceWithATaskThatIsStopping_NothingIsFound() =>
        Assert.Null(Find(Task("1", TaskState.Remove, TaskState.Running)));

    [Theory]
    [InlineData(TaskState.Remove, TaskState.Shutdown)]
    [InlineData(TaskState.Remove, TaskState.Pending)]
    [InlineData(TaskState.Running, TaskState.Running)]
    public void Find_RemovedServiceWithATask_TaskIsReported(TaskState desired, TaskState observed) =>
        Assert.Contains(
            "service service was removed, but its task 1 is still",
            Find(Task("1", desired, observed)),
            StringComparison.Ordinal
        );

    [Theory]
    [InlineData(3UL, false)]
    [InlineData(4UL, true)]
    public void Find_TaskOfAnOldRun_IsReportedBeyondTheLimit(ulong run, bool isReported)
    {
        ServiceSpec spec = TestWorkload.Service("report", null, static s => s.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1 });
        var job = new Service
        {
            Id = "service",
            Spec = spec,
            JobStatus = BatchJobRuns.CreateWaiting(run),
        };
        ClusterTask task = Task("1", TaskState.Complete, TaskState.Complete);
        task.JobIteration = new ObjectVersion { Index = 2 };

        Assert.Equal(
            isReported,
            Find(job, task)?.Contains("has a task from run 2, but should keep only 2 runs", StringComparison.Ordinal) ?? false
        );
    }

    [Fact]
    public void Find_SpecOfARemovedService_IsReported() =>
        Assert.Contains(
            "service gone was removed, but 1 of its earlier specs remain",
            Find(
                new Extension
                {
                    Id = "extension",
                    Annotations = new Annotations { Name = ServiceRevisions.Kind },
                },
                new Resource
                {
                    Id = "resource",
                    Kind = ServiceRevisions.Kind,
                    Annotations = new Annotations { Name = ServiceRevisions.GetNamePrefix("gone") + "1" },
                }
            ),
            StringComparison.Ordinal
        );

    private static string? Find(params IStoreObject[] objects) => ClusterLeftovers.Find(StoreView.FromObjects(1, [Cluster, .. objects]));

    private static Service Service(string name, ulong attempts = 0) =>
        new() { Id = "service", Spec = TestWorkload.Service(name, 1, s => s.Task.Restart = new RestartPolicy { MaxAttempts = attempts }) };

    private static ClusterTask Task(string id, TaskState desired, TaskState observed) =>
        new()
        {
            Id = id,
            ServiceId = "service",
            Slot = 1,
            NodeId = observed < TaskState.Assigned ? "" : "node",
            DesiredState = desired,
            Status = new ClusterTaskStatus { State = observed },
            Spec = new TaskSpec(),
        };
}
