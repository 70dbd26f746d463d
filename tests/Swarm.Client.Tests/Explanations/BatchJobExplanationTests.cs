// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client.Tests.Explanations;

/// <summary>Tests the <c>service why</c> explanations for batch jobs.</summary>
public sealed class BatchJobExplanationTests
{
    [Fact]
    public void Of_JobWithTwoTasksInASlot_SaysThatTheOlderTaskStillRuns()
    {
        Service job = TestObjects.Service();
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1, MaxConcurrent = 1 };
        ClusterTask[] tasks = [TestObjects.Created(TestObjects.Task("a", job), 60), TestObjects.Created(TestObjects.Task("b", job), 2)];
        Array.ForEach(tasks, static t => t.DesiredState = TaskState.Complete);

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(job, tasks, [TestObjects.Node("n1", "host-n1")], TestManager.Now).Slots);

        Assert.Equal("is still running on host-n1", Assert.Single(slot.Attempts).Text);
    }

    [Fact]
    public void Inspect_Job_ShowsItsLastRuns()
    {
        Service job = TestObjects.Service();
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1, MaxConcurrent = 1 };
        job.JobStatus = new JobStatus
        {
            JobIteration = new() { Index = 3 },
            LastExecution = Timestamp.FromDateTimeOffset(TestManager.Now),
        };
        ClusterTask[] tasks =
        [
            Attempt(0, 90, TaskState.Failed, "exit 1"),
            Attempt(0, 80, TaskState.Complete),
            Attempt(1, 60, TaskState.Failed, "exit 2"),
            Attempt(2, 40, TaskState.Shutdown),
            Attempt(3, 20, TaskState.Running),
        ];
        var fields = new Samples.Swarmctl.FieldList();
        using var output = new StringWriter();

        Samples.Swarmctl.BatchJobFields.Add(fields, job, tasks, new(), TestManager.Now);
        fields.WriteTo(output);

        Assert.Matches(
            "History +: run 3 started at .* UTC and is still in progress\\s+History +: run 2 .* and was stopped\\s+History +: run 1 .* "
                + "and failed after 5s: exit 2\\s+History +: run 0 .* and completed after 15s, with 1 retry\\s",
            output.ToString()
        );

        ClusterTask Attempt(ulong run, int age, TaskState state, string error = "")
        {
            ClusterTask task = TestObjects.Created(TestObjects.Task($"t{age}", job, 0, state, err: error), age);
            task.Status.Timestamp = Timestamp.FromDateTimeOffset(TestManager.Now.AddSeconds(5 - age));
            task.JobIteration = new() { Index = run };
            task.DesiredState = state is TaskState.Running or TaskState.Complete ? TaskState.Complete : TaskState.Shutdown;
            return task;
        }
    }

    [Fact]
    public void Of_Job_CountsCompletedTasksOfTheCurrentRun()
    {
        Service job = TestObjects.Service();
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 2, MaxConcurrent = 2 };
        job.JobStatus = new JobStatus
        {
            JobIteration = new ObjectVersion { Index = 3 },
            LastExecution = Timestamp.FromDateTimeOffset(TestManager.Now),
        };
        ClusterTask[] tasks =
        [
            TestObjects.Task("old", job, 1, TaskState.Failed, err: "exit 3"),
            TestObjects.Task("a", job, 1, TaskState.Complete),
            TestObjects.Task("b", job, 2),
        ];
        Array.ForEach(tasks, t =>
        {
            t.DesiredState = TaskState.Complete;
            t.JobIteration = job.JobStatus.JobIteration;
        });
        tasks[0].JobIteration = new ObjectVersion { Index = 2 };

        ServiceExplanation story = ServiceExplanation.Of(job, tasks, [TestObjects.Node("n1", "host-n1")], TestManager.Now);

        MessageAssert.Mentions(story.Summary, "1 of 2", "run 3", "1 task is running");
        Assert.Equal(["has completed on host-n1", "is running on host-n1"], story.Slots.Select(static s => s.Summary));
        Assert.All(story.Slots, static s => Assert.Empty(s.Attempts));
    }

    [Fact]
    public void WithSchedule_ShowsWhatTheLeaderPlans_AndComputesNothing()
    {
        Service job = TestObjects.Service();
        job.Spec.GlobalJob = new GlobalJob();
        job.JobStatus = BatchJobRuns.CreateWaiting(0);
        BatchJobSchedule.Write(job.Spec.Annotations, "30 3 * * *");
        var now = new DateTimeOffset(2026, 12, 21, 4, 0, 0, TimeSpan.Zero);

        ServiceExplanation story = ServiceExplanation.Of(job, [], [TestObjects.Node("n1", "host-n1")], now);

        var planned = new Api.Ext.ScheduleStatus { Next = Google.Protobuf.WellKnownTypes.Timestamp.FromDateTimeOffset(now.AddHours(1)) };
        MessageAssert.Mentions(story.WithSchedule(job, planned).Summary, "not started", "2026-12-21 05:00 UTC");
        Assert.EndsWith("No run is scheduled", story.WithSchedule(job, new()).Summary, StringComparison.Ordinal);
        BatchJobSchedule.SetPaused(job.Spec.Annotations, isPaused: true);
        Assert.Contains("--cron-resume", story.WithSchedule(job, planned).Summary, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        0,
        "the batch job has not started its first run. Start it with \"swarmctl service update import --force\" "
            + "(in C#: increment Task.ForceUpdate)"
    )]
    [InlineData(
        1,
        "the batch job had completed before the backup was taken. Start it with \"swarmctl service update import --force\" "
            + "(in C#: increment Task.ForceUpdate)"
    )]
    public void Of_JobFromABackup_SaysHowToStartIt(ulong run, string expected)
    {
        Service job = TestObjects.Service();
        job.Spec.GlobalJob = new GlobalJob();
        job.Spec.Annotations.Name = "import";
        job.JobStatus = BatchJobRuns.CreateWaiting(run);
        Assert.Equal(expected, ServiceExplanation.Of(job, [], [TestObjects.Node("n1", "host-n1")], TestManager.Now).Summary);
    }

    [Fact]
    public void Of_JobMovedItsFirstTaskToAnotherNode_IsOneSlot()
    {
        Service job = TestObjects.Service();
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1, MaxConcurrent = 1 };
        job.JobStatus = BatchJobRuns.StartNext(job, Timestamp.FromDateTimeOffset(TestManager.Now));
        ClusterTask failed = TestObjects.Replaced(TestObjects.Task("a", job, 0, TaskState.Failed, err: "exit 3"), 60);
        ClusterTask next = TestObjects.Created(TestObjects.Task("b", job, 0, node: "n2"), 2);
        ClusterTask earlierRun = TestObjects.Replaced(TestObjects.Task("old", job, 0, TaskState.Complete), 90);
        failed.JobIteration = job.JobStatus.JobIteration;
        next.JobIteration = job.JobStatus.JobIteration;
        Node[] nodes = [TestObjects.Node("n1", "host-n1"), TestObjects.Node("n2", "host-n2")];

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(job, [earlierRun, failed, next], nodes, TestManager.Now).Slots);

        Assert.Equal(("web.0", "is running on host-n2"), (slot.Name, slot.Summary));
        Assert.Equal("failed on host-n1: exit 3", Assert.Single(slot.Attempts).Text);
        Assert.Equal(slot.Attempts, ServiceExplanation.OfTask(failed, job, [earlierRun, failed, next], nodes, TestManager.Now).Attempts);
    }
}
