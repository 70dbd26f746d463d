// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>Simulated time starts at midnight, and the job runs every 10 minutes.</summary>
public sealed class BatchJobSchedulerTests : IAsyncDisposable
{
    private const double Minute = 60;
    private const string Id = "svc-report";

    private static readonly DateTimeOffset Midnight = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Schedule_TimeComes_StartsOneRun()
    {
        _world.OnRun = static _ => TaskState.Complete;
        Create(CronOverlap.Skip);
        _world.Advance((10 * Minute) - 1);
        Assert.Empty(_world.Tasks(Id));

        _world.Advance(2);
        Assert.Equal(TaskState.Complete, Assert.Single(_world.Tasks(Id)).ObservedState());
        _world.Advance(10 * Minute);
        Assert.Equal([0UL, 1], Runs());
        Assert.Equal(2, _world.Events.Count(static e => e == "batch-job-schedule run"));
    }

    [Theory]
    [InlineData(CronOverlap.Skip, 30)]
    [InlineData(CronOverlap.Wait, 23)]
    [InlineData(CronOverlap.Replace, 20)]
    public void Schedule_PreviousRunHasNotEnded_FollowsTheRule(CronOverlap overlap, int nextRun)
    {
        Create(overlap);
        _world.Advance((20 * Minute) + 2);
        Assert.Equal(overlap == CronOverlap.Replace ? 2 : 1, Runs().Count());
        if (overlap != CronOverlap.Replace)
        {
            _world.Advance(3 * Minute);
            _world.Report(Assert.Single(_world.Tasks(Id)).Id, TaskState.Complete);
        }

        _world.Advance((nextRun * Minute) + 3 - (_world.Time.GetUtcNow().TimeOfDay.TotalSeconds));
        Assert.Equal([0UL, 1], Runs());
        Assert.Equal(nextRun, _world.Service(Id).JobStatus.LastExecution.ToDateTimeOffset().Minute);
    }

    [Theory]
    [InlineData(26)]
    [InlineData(46)]
    public void Schedule_PreviousRunEndsAfterTheDeadline_TheLastOccurrenceStartsThen(int minute)
    {
        Create(CronOverlap.Wait);
        _world.Advance((minute * Minute) + 2);
        _world.Report(Assert.Single(_world.Tasks(Id)).Id, TaskState.Complete);
        _world.Advance(2 * Minute);
        Assert.Equal([0UL, 1], Runs());
        Assert.Equal(minute, _world.Service(Id).JobStatus.LastExecution.ToDateTimeOffset().Minute);
    }

    [Theory]
    [InlineData(13, true)]
    [InlineData(16, false)]
    public async Task NewLeader_MissedRun_StartsUntilItsDeadline(int minute, bool starts)
    {
        Create(CronOverlap.Skip);

        await using World next = World.Continue(_world.View, Midnight.AddMinutes(minute));
        next.RunAgents();
        Assert.Equal(starts ? 1 : 0, next.Tasks(Id).Count);
        next.StartNewTerm();
        next.RunAgents();
        Assert.Equal(starts ? 1 : 0, next.Tasks(Id).Count);
    }

    [Fact]
    public void Update_NewScheduleForAPastTime_StartsNoRun()
    {
        Create(CronOverlap.Skip);
        _world.Advance(5 * Minute);
        _world.Do(static tx =>
        {
            Service job = tx.Get<Service>(Id)!;
            Annotations annotations = job.Spec.Annotations.Clone();
            BatchJobSchedule.Write(annotations, "3 * * * *");
            tx.Update(job.WithSpec(job.Spec.WithAnnotations(annotations)));
        });
        _world.Advance(30 * Minute);
        Assert.Empty(_world.Tasks(Id));
    }

    [Fact]
    public void RemoveService_WithASchedule_StopsItsTimer()
    {
        Create(CronOverlap.Skip);
        _world.RemoveService(Id);
        int writes = _world.Writes;
        _world.Advance(30 * Minute);
        Assert.Equal(writes, _world.Writes);
    }

    [Fact]
    public void History_HasTheResultOfEachRun_AndIsBounded()
    {
        _world.OnRun = static _ => TaskState.Complete;
        Create(CronOverlap.Skip);

        _world.Advance((10 * Minute) + 2);
        Assert.Equal(["2026-01-01 00:10 UTC: ran (run 0)"], History(_world));
        _world.Advance(250 * Minute);

        Assert.Equal(20, History(_world).Length);
        Assert.Equal(("", Midnight.AddMinutes(270)), (Status(_world).Problem, Status(_world).Next.ToDateTimeOffset()));
        _world.RemoveService(Id);
        Assert.Empty(_world.View.ResourcesByKind(ManagerRecords.ScheduleKind));
    }

    [Fact]
    public void History_RunHangs_SkippedTimesAreOneEntryAndAProblem()
    {
        Create(CronOverlap.Skip);

        _world.Advance((40 * Minute) + 2);

        string skipped =
            "3 times from 2026-01-01 00:20 UTC to 2026-01-01 00:40 UTC: skipped because the previous run was still in progress";
        Assert.Equal(["2026-01-01 00:10 UTC: started (run 0)", skipped], History(_world));
        Assert.Equal(skipped, Status(_world).Problem);
    }

    [Theory]
    [InlineData(1, "144 times from 2026-01-01 00:10 UTC to 2026-01-02 00:00 UTC: missed because the cluster had no leader")]
    [InlineData(3650, "at least 10000 times from 2026-01-01 00:10 UTC")]
    public async Task NewLeader_AfterALongTime_ReportsTheMisfires(int days, string words)
    {
        Create(CronOverlap.Skip);

        await using World next = World.Continue(_world.View, Midnight.AddDays(days).AddMinutes(7));

        Assert.StartsWith(words, Assert.Single(History(next)), StringComparison.Ordinal);
        Assert.StartsWith(words, Status(next).Problem, StringComparison.Ordinal);
        Assert.Contains("batch-job-schedule missed", next.Events);
    }

    [Fact]
    public async Task NewLeader_AfterARunInTheFuture_RunsAgain_ButNotTheSameTime()
    {
        Create(CronOverlap.Skip);
        await using World ahead = World.Continue(_world.View, Midnight.AddMinutes(41));
        ahead.OnRun = static _ => TaskState.Complete;
        ahead.RunAgents();
        Assert.Equal("2026-01-01 00:40 UTC: ran (run 0)", History(ahead)[^1]);

        await using World right = World.Continue(ahead.View, Midnight.AddMinutes(15));
        right.OnRun = ahead.OnRun;
        right.Advance((35 * Minute) + 2);

        Assert.Equal(
            ["2026-01-01 00:20 UTC: ran (run 1)", "2026-01-01 00:30 UTC: ran (run 2)", "2026-01-01 00:50 UTC: ran (run 3)"],
            History(right)[^3..]
        );
    }

    [Fact]
    public async Task ClockGoesBackAndForth_OccurrencesBeforeTheLastRun_MisfireAndAreNotSkipped()
    {
        Create(CronOverlap.Skip);
        await using World ahead = World.Continue(_world.View, Midnight.AddMinutes(41));
        ahead.OnRun = static _ => TaskState.Complete;
        ahead.RunAgents();
        await using World behind = World.Continue(ahead.View, Midnight.AddMinutes(15));

        await using World later = World.Continue(behind.View, Midnight.AddMinutes(47));

        Assert.DoesNotContain(History(later), static entry => entry.Contains("skipped", StringComparison.Ordinal));
    }

    [Fact]
    public void Pause_StartsNoRun_UntilTheScheduleContinues()
    {
        _world.OnRun = static _ => TaskState.Complete;
        Create(CronOverlap.Skip);
        ChangeLabels(static labels => BatchJobSchedule.SetPaused(labels, isPaused: true));
        _world.Advance(21 * Minute);

        ChangeLabels(static labels => BatchJobSchedule.SetPaused(labels, isPaused: false));
        _world.Advance(10 * Minute);

        Assert.Equal(
            [
                "2 times from 2026-01-01 00:10 UTC to 2026-01-01 00:20 UTC: skipped because the schedule was paused",
                "2026-01-01 00:30 UTC: ran (run 0)",
            ],
            History(_world)
        );
    }

    [Fact]
    public void Schedule_ZoneIsUnknownOnTheLeader_IsAProblem()
    {
        Create(CronOverlap.Skip);

        ChangeLabels(static labels => labels.Labels[BatchJobSchedule.TimeZoneLabel] = "Nowhere/City");

        MessageAssert.Mentions(Status(_world).Problem, "time zone \"Nowhere/City\"", "unknown");
        Assert.True(BatchJobSchedule.Has(_world.Service(Id).Spec));
    }

    [Theory]
    [InlineData("0 0 13 * 5", 2)]
    [InlineData("0 0 3 * 1", 3)]
    [InlineData("0 0 */2 * 5", 9)]
    public void Schedule_DayAndWeekday_AreReadAsInACrontab(string expression, int day) =>
        Assert.Equal(
            day,
            BatchJobSchedule
                .Find(TestSpecs.ReplicatedBatchJob("job", 1, 1, s => BatchJobSchedule.Write(s.Annotations, expression)))!
                .GetNext(Midnight)
                ?.Day
        );

    private static Api.Ext.ScheduleStatus Status(World world) =>
        ManagerRecords.ReadSchedule(world.View.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScheduleKind, Id)));

    private static string[] History(World world) => [.. Status(world).History.Select(BatchJobSchedule.Describe)];

    private void ChangeLabels(Action<Annotations> change) =>
        _world.Do(tx =>
        {
            Service job = tx.Get<Service>(Id)!;
            Annotations annotations = job.Spec.Annotations.Clone();
            change(annotations);
            tx.Update(job.WithSpec(job.Spec.WithAnnotations(annotations)));
        });

    private void Create(CronOverlap overlap)
    {
        _world.AddNodes(1);
        _world.CreateService(
            TestSpecs.ReplicatedBatchJob("report", 1, 1, s => BatchJobSchedule.Write(s.Annotations, "*/10 * * * *", overlap: overlap))
        );
    }

    private IEnumerable<ulong> Runs() => _world.Tasks(Id).Select(static (ClusterTask t) => t.GetRun()).Distinct().Order();
}
