// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Manager;

namespace Swarm.Jobs.Tests;

/// <summary>Tests schedules that are set at run time. Simulated time starts at midnight UTC.</summary>
public sealed class ScheduleTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    public void Dispose() => _world.Dispose();

    private IEnumerable<string> Times => _world.Mails.Select(static run => $"{run.Attempt.ScheduledAt:HH:mm:ss}");

    [Fact]
    public void SeveralSchedules_ShareAHandler_EachWithItsArgumentsAndZone()
    {
        _world.Start();
        Set("de", "1 1 * * *", new() { TimeZone = "Europe/Berlin", Partition = "eu" });
        Set("uk", "30 1 0 * * ?", new() { TimeZone = "Europe/London" });

        _world.RunFor(120);

        Assert.Equal(["de", "uk"], Started);
        Assert.Equal(["de@2026-01-01T00:01Z", "uk@2026-01-01T00:01:30Z"], _world.Mails.Select(static run => run.Attempt.UniqueKey));
        Assert.True(_world.Mails[0].Attempt is { ScheduleId: "de", Partition: "eu" });
        JobScheduleInfo info = Find("de")!;
        Assert.Equal(("mail", "1 1 * * *", "Europe/Berlin", null), (info.Kind, info.Cron, info.Options.TimeZone, info.Problem));
        Assert.Equal(info.LastRun?.ScheduledAt?.AddDays(1), info.NextTime);
        Assert.Empty(_world.Claims("job/mail"));
    }

    [Fact]
    public void CreatedAt_SurvivesAnUpdateAndARestart()
    {
        _world.Start(hosts: 1);
        Set("a", "@every 30s");
        DateTimeOffset created = Find("a")!.CreatedAt;
        Assert.InRange(created, _world.Loop.Now.AddSeconds(-1), _world.Loop.Now.AddSeconds(1));

        Restart(TimeSpan.FromSeconds(5));
        Set("a", "@every 40s");

        Assert.Equal(created, Find("a")!.CreatedAt);
    }

    // bullmq#3095, #3085
    [Fact]
    public void SetAgain_WritesNothing_AndNewArgumentsDoNotMoveAnInterval()
    {
        _world.Start(hosts: 1).RunFor(8);
        Set("a", "@every 30s");
        _world.RunFor(20);
        ulong index = _world.State.Index;

        Set("a", "@every 30s");
        Assert.Equal(index, _world.State.Index);
        _world.Call(0, static c => c.Schedules.SetAsync("a", "@every 30s", new Mail("new")));
        _world.RunFor(45);

        Assert.Equal(["new", "new"], Started);
        Assert.Equal(["00:00:40", "00:01:10"], Times);
    }

    // bullmq#3539, Hangfire#728
    [Fact]
    public void NewRule_AppliesAtOnce_AndRunsNoPastTime()
    {
        _world.Start(hosts: 1);
        Set("a", "@every 24h");
        _world.RunFor(90);

        Set("a", "*/20 * * * * *");
        _world.RunFor(30);

        Assert.Equal(["00:01:40", "00:02:00"], Times);
    }

    // Hangfire#546
    [Theory]
    [InlineData(MisfirePolicy.RunOnce, "04 03:00")]
    [InlineData(MisfirePolicy.Skip, "")]
    [InlineData(MisfirePolicy.RunAll, "02 03:00,03 03:00,04 03:00")]
    public void NightlyTimes_FallIntoAnOutage(MisfirePolicy missed, string expected)
    {
        _world.OnMail = static run => run.WorkAsync(2);
        _world.Start(hosts: 1);
        Set("a", "0 3 * * *", new() { Misfire = missed, MaxMisfires = 3 });

        Restart(TimeSpan.FromDays(3.5));

        Assert.Equal(expected, string.Join(',', _world.Mails.Select(static run => $"{run.Attempt.ScheduledAt:dd HH:mm}")));
        Assert.Equal(missed == MisfirePolicy.Skip, Find("a")!.Problem is not null);
    }

    [Fact]
    public void TimeOfEachSecond_AfterAWeekOfOutage_OnlyTheLastOnesRun()
    {
        _world.Start(hosts: 1);
        Set("a", "* * * * * *", new() { Misfire = MisfirePolicy.RunAll, MaxMisfires = 5 });

        Restart(TimeSpan.FromDays(7));

        Assert.InRange(_world.Mails.Count, 15, 30);
    }

    // quartznet#1020
    [Theory]
    [InlineData(OverlapPolicy.Skip, "01 at 60,04 at 240")]
    [InlineData(OverlapPolicy.Wait, "01 at 60,03 at 210")]
    [InlineData(OverlapPolicy.Replace, "01 at 60,02 at 120,03 at 180,04 at 240")]
    [InlineData(OverlapPolicy.Allow, "01 at 60,02 at 120,03 at 180,04 at 240")]
    public void Time_ComesDuringARun(OverlapPolicy overlap, string expected)
    {
        _world.OnMail = static run => run.WorkAsync(150);
        _world.Start(hosts: 1);
        Set("a", "* * * * *", new() { Overlap = overlap });

        _world.RunFor(250);

        Assert.Equal(
            expected,
            string.Join(
                ',',
                _world.Mails.Select(static run => $"{run.Attempt.ScheduledAt:mm} at {(int)run.Started.TimeOfDay.TotalSeconds}")
            )
        );
        Assert.Equal(overlap == OverlapPolicy.Replace, _world.Mails[0].Stop.IsCancellationRequested);
    }

    [Fact]
    public void OverlapsAreAllowed_ButNoJobEnds_TenRun()
    {
        _world.OnMail = static run => run.WorkAsync(1_000);
        WithConcurrency(100).Start(hosts: 1);
        Set("a", "@every 1s", new() { Overlap = OverlapPolicy.Allow });

        _world.RunFor(60);

        Assert.Equal(10, _world.Mails.Count);
        Assert.Contains("the previous run was still in progress", Find("a")!.Problem, StringComparison.Ordinal);
    }

    [Fact]
    public void Retries_EndWhenTheNextTimeIsDue_AndTheAlertEndsWithTheNextSuccess()
    {
        _world.OnMail = static run => run.Attempt.ScheduledAt!.Value.Minute == 1 ? throw new IOException("no paper") : Task.CompletedTask;
        _world.With(static job => job.Retry.UseJitter = false).Start(hosts: 1);
        Set("a", "* * * * *");

        _world.RunFor(110);
        Assert.Equal(JobState.Failed, _world.Find("a@2026-01-01T00:01Z").State);
        Assert.Contains(
            "the schedule 'a': ",
            _world.Call(0, static c => c.Node.Client.Work.ResolveAsync("mail")).ScheduleProblem,
            StringComparison.Ordinal
        );
        Assert.Equal(
            "schedule",
            Assert
                .Single(ClusterProblems.Find(_world.State, [], _world.Loop.Now, _world.Leader.Node.Manager!.FindFeatureProblems()))
                .Key.Kind
        );
        _world.RunFor(20);

        Assert.Equal(["00:01:00", "00:01:00", "00:01:00", "00:01:00", "00:02:00"], Times);
        Assert.Empty(ClusterProblems.Find(_world.State, [], _world.Loop.Now, _world.Leader.Node.Manager!.FindFeatureProblems()));
    }

    // Hangfire#233
    [Fact]
    public void Pause_SurvivesASet_AndPermitsATrigger_AndRemoveEndsTheSchedule()
    {
        _world.Start(hosts: 1);
        Set("a", "* * * * *");
        _world.Call(0, static c => c.Schedules.PauseAsync("a"));
        Set("a", "*/30 * * * * *");
        _world.RunFor(70);

        _world.Call(0, static async c => await c.Manager.WaitAsync((await c.Schedules.TriggerAsync("a")).Id));
        _world.Call(0, static c => c.Schedules.ResumeAsync("a"));
        _world.RunFor(30);
        _world.Call(0, static c => c.Schedules.RemoveAsync("a"));
        _world.RunFor(120);

        Assert.Equal(["", "00:01:30"], Times);
        Assert.Null(Find("a"));
        Assert.Equal(0, ClaimRecords.GetCounters(_world.State).JobBytes);
        Assert.Equal("schedule-not-found", _world.Fails(0, static c => c.Schedules.TriggerAsync("a")).Reason);
    }

    [Fact]
    public void Sender_SetsAScheduleAndEnqueues_BeforeAnyWorkerExists()
    {
        _world.Application = static node => node.AddJobSender<Mail>();
        _world.Start(hosts: 1).Enqueue("job");
        Set("planned", "* * * * *");
        _world.RunFor(200);
        Assert.Equal(JobWaitReason.NoHost, _world.Find("job").WaitReason);

        _world.With(static _ => { }).AddHost();
        _world.RunFor(10);

        Assert.Equal(["job", "planned"], Started.Order(StringComparer.Ordinal));
    }

    [Fact]
    [Slow]
    public void ManySchedules_AreDueInTheSameMinute_EachRunsOnce_AlsoAcrossAnElection_AndTheListHasPages()
    {
        const int Count = 2_500;
        WithConcurrency(200).Start();
        _world.Call(0, static c =>
            Task.WhenAll(Enumerable.Range(0, Count).Select(i => c.Schedules.SetAsync($"{i:0000}", "1 0 * * *", new Mail($"{i}"))))
        );

        _world.Until(() => _world.Mails.Count > Count / 3);
        _world.Leader.Node.Lifecycle.Consensus!.StepDown();
        _world.RunFor(30);

        Assert.Equal((Count, Count), (_world.Mails.Count, Started.Distinct().Count()));
        Assert.Equal("", ClaimRecords.FindWork(_world.State, "job/mail")!.ScheduleProblem);
        IReadOnlyList<JobScheduleInfo> page = _world.Call(0, static c => c.Schedules.ListAsync(new() { Prefix = "1", After = "1997" }));
        Assert.Equal(["1998", "1999"], page.Select(static schedule => schedule.Id));
    }

    [Fact]
    public void Backup_KeepsSchedules_AndTheirPause()
    {
        _world.Start(hosts: 1);
        Array.ForEach(["a", "paused"], id => Set(id, "* * * * *"));
        _world.Call(0, static c => c.Schedules.PauseAsync("paused"));
        using ClaimWorld other = new ClaimWorld(seed: 2).Start(hosts: 1);
        other.Call(0, static c => c.Schedules.SetAsync("paused", "* * * * *", new Mail("paused")));

        other.Restore(_world.SaveBackup());
        other.RunFor(70);

        Assert.Equal("a", Assert.Single(other.Mails).To);
    }

    // Hangfire#2352
    [Theory]
    [InlineData("nightly", "UTC", "is not a valid cron expression")]
    [InlineData("0 0 12 ? * 2", "UTC", "UseCronDialect")]
    [InlineData("0 15 0/1 1/1 * ? 27", "UTC", "from 1970 to 2199")]
    [InlineData("@every 500ms", "UTC", "use whole seconds")]
    [InlineData("@every 1m", "Mars", "is unknown on this machine")]
    public void InvalidRule_SaysWhatToDo(string cron, string zone, string expected)
    {
        _world.Start(hosts: 1);

        Assert.Contains(
            expected,
            Assert.Throws<ArgumentException>(() => Set("a", cron, new() { TimeZone = zone })).Message,
            StringComparison.Ordinal
        );
    }

    // quartznet#2475, #2349
    [Theory]
    [InlineData("0 * * * * *", "2026-11-01T06:59:00Z", "2026-11-01T07:00:00Z")]
    [InlineData("0 1 2 * * ?", "2026-03-08T06:00:00Z", "2026-03-08T08:00:00Z")]
    [InlineData("0 1 2 * * ?", "2026-03-08T08:00:00Z", "2026-03-09T07:01:00Z")]
    public void SixFields_AtAChangeOfSummerTime_HaveOneNextTime(string cron, string after, string expected)
    {
        Assert.True(CronSchedule.TryParse(cron, CronDialect.Unix, "America/Chicago", default, out CronSchedule? rule, out _));

        Assert.Equal(
            DateTimeOffset.Parse(expected, CultureInfo.InvariantCulture),
            rule.GetNext(DateTimeOffset.Parse(after, CultureInfo.InvariantCulture))
        );
    }

    [Theory]
    [InlineData(CronDialect.Hangfire, "0 9 13 * FRI", "02-13")]
    [InlineData(CronDialect.Unix, "0 9 13 * FRI", "01-02")]
    [InlineData(CronDialect.Quartz, "0 0 9 ? * 2", "01-05")]
    public void Dialect_IsStored_SoALaterDeploymentKeepsTheMeaning(CronDialect dialect, string cron, string expected)
    {
        _world.Application = node => node.AddJob<Mail, MailHandler>().UseCronDialect(dialect);
        _world.Start(hosts: 1);
        Set("a", cron);

        _world.Application = static node => node.AddJob<Mail, MailHandler>().UseCronDialect(CronDialect.Unix);
        Restart(TimeSpan.Zero);

        Assert.Equal(expected, $"{Find("a")!.NextTime:MM-dd}");
    }

    [Fact]
    public void DefaultTimeZone_AppliesToSchedulesWithoutOne()
    {
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>()
                .AddSchedule("declared", "0 12 * * *", new Mail("declared"))
                .UseCronDialect(CronDialect.Hangfire, "Asia/Tokyo");
        _world.Start(hosts: 1);

        Set("set", "0 12 * * *");
        Set("explicit", "0 12 * * *", new() { TimeZone = "UTC" });

        Assert.Equal(3, Find("declared")!.NextTime?.UtcDateTime.Hour);
        Assert.Equal(3, Find("set")!.NextTime?.UtcDateTime.Hour);
        Assert.Equal(12, Find("explicit")!.NextTime?.UtcDateTime.Hour);
    }

    [Fact]
    public void DefaultTimeZone_UnknownOrConflicting_IsRejected()
    {
        var node = new ServiceCollection().AddSwarmNode().UseCronDialect(CronDialect.Quartz);

        Assert.Throws<ArgumentException>("timeZone", () => node.UseCronDialect(CronDialect.Quartz, "Mars"));
        Assert.Throws<InvalidOperationException>(() => node.UseCronDialect(CronDialect.Quartz, "Asia/Tokyo"));
    }

    [Fact]
    public void ScheduleThatNeverFires_IsHealthy_AndReportsItsTriggeredRun()
    {
        _world.OnMail = static run => run.WorkAsync(5);
        _world.Start(hosts: 1);
        Set("a", "0 0 31 2 *");
        Assert.True(Find("a") is { NextTime: null, Problem: null, LastRun: null });

        string id = _world.Call(0, static c => c.Schedules.TriggerAsync("a")).Id;
        _world.RunFor(1);
        Assert.True(Find("a")!.LastRun is { State: JobState.Running, IsTriggered: true, StartedAt: not null, CompletedAt: null });
        _world.RunFor(JobClient.ShortRetention + TimeSpan.FromMinutes(1));

        Assert.Empty(_world.Claims("job/mail"));
        JobScheduleRun last = Find("a")!.LastRun!;
        Assert.True(last is { State: JobState.Succeeded, IsTriggered: true, ScheduledAt: null, CompletedAt: not null, Error: null });
        Assert.Equal((id, id), (last.JobId, Assert.Single(_world.Mails).Attempt.JobId));
    }

    [Fact]
    public void FailingSchedule_IsSetToNever_KeepsItsLastError_ButRaisesNoProblem()
    {
        _world.OnMail = static _ => throw new PermanentJobException("no paper");
        _world.Start(hosts: 1);
        Set("a", "* * * * *");
        _world.RunFor(70);
        Assert.NotNull(Find("a")!.Problem);

        Set("a", "0 0 31 2 *");

        Assert.True(Find("a") is { NextTime: null, Problem: null, LastRun: { State: JobState.Failed, IsTriggered: false } });
        Assert.Contains("no paper", Find("a")!.LastRun!.Error!.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void PauseResumeAndRemove_ReportWhatHappened()
    {
        _world.Start(hosts: 1);
        Set("a", "@daily");

        Assert.Equal(JobChangeOutcome.Unchanged, _world.Call(0, static c => c.Schedules.ResumeAsync("a")));
        Assert.Equal(JobChangeOutcome.Changed, _world.Call(0, static c => c.Schedules.PauseAsync("a")));
        Assert.Equal(JobChangeOutcome.Unchanged, _world.Call(0, static c => c.Schedules.PauseAsync("a")));
        Assert.Equal(JobChangeOutcome.Changed, _world.Call(0, static c => c.Schedules.RemoveAsync("a")));
        Assert.Equal(JobChangeOutcome.NotFound, _world.Call(0, static c => c.Schedules.RemoveAsync("a")));
        Assert.Equal(JobChangeOutcome.NotFound, _world.Call(0, static c => c.Schedules.PauseAsync("a")));
    }

    [Fact]
    public void LocalTimeZone_IsAccepted_AndMatchesThePreview()
    {
        _world.Start(hosts: 1);
        Set("a", "7 3 * * *", new() { TimeZone = "Local" });
        _world.RunFor(1);

        Assert.True(CronSchedule.TryParse("7 3 * * *", CronDialect.Unix, "Local", default, out CronSchedule? rule, out _));
        Assert.Equal(TimeZoneInfo.Local, rule.TimeZone);
        Assert.Equal(rule.GetNext(_world.Loop.Now), Find("a")!.NextTime);
    }

    [Fact]
    public void LastRun_IsTheLatestToStart_WhileOthersWait()
    {
        _world.OnMail = static run => run.WorkAsync(10);
        _world.Start(hosts: 1);
        Set("a", "@daily");
        string[] ids = [Trigger(), Trigger(), Trigger()];

        foreach (string id in ids)
        {
            _world.RunFor(5);
            Assert.Equal(id, Find("a")!.LastRun!.JobId);
            _world.RunFor(5);
        }

        _world.RunFor(5);
        _world.Call(0, static c => c.Manager.PauseQueueAsync("default"));
        Trigger();
        Assert.Equal(ids[2], Find("a")!.LastRun!.JobId);

        string Trigger() => _world.Call(0, static c => c.Schedules.TriggerAsync("a")).Id;
    }

    [Fact]
    public void Remove_CancelsWaitingOccurrences_ButNotRunningOrTriggeredJobs()
    {
        _world.OnMail = static run => run.WorkAsync(150);
        WithConcurrency(1).Start(hosts: 1);
        Set("a", "* * * * *", new() { Overlap = OverlapPolicy.Allow });
        _world.RunFor(190);
        Assert.True(Find("a")!.LastRun is { State: JobState.Running, StartedAt: not null });
        _world.Call(0, static c => c.Schedules.TriggerAsync("a"));

        _world.Call(0, static c => c.Schedules.RemoveAsync("a"));
        _world.RunFor(1);

        Assert.Equal(JobState.Canceled, _world.Find("a@2026-01-01T00:02Z").State);
        Assert.False(_world.Mails[0].Stop.IsCancellationRequested);
        _world.RunFor(400);
        Assert.Equal(["00:01:00", ""], Times);
    }

    private ClaimWorld WithConcurrency(int concurrency)
    {
        _world.Application = node => node.AddJob<Mail, MailHandler>().AddJobQueue("default", queue => queue.Concurrency = concurrency);
        return _world;
    }

    private void Set(string id, string cron, JobScheduleOptions? options = null) =>
        _world.Call(0, c => c.Schedules.SetAsync(id, cron, new Mail(id), options));

    private JobScheduleInfo? Find(string id) => _world.Call(0, c => c.Schedules.FindAsync(id));

    private void Restart(TimeSpan off)
    {
        _world.RunFor(1);
        _world.Stop(_world.Machines[0]);
        _world.RunFor(off);
        _world.Start(_world.Machines[0]);
        _world.RunFor(20);
    }
}
