// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Manager;
using Swarm.Runtime;
using Outcome = Swarm.Api.Ext.ScheduleOccurrence.Types.Outcome;

namespace Swarm.Jobs.Tests;

/// <summary>Tests recurring jobs on full hosts. Simulated time starts at midnight UTC.</summary>
public sealed class ScheduledJobTests : IDisposable
{
    private const string Job = "job/invoices";
    private const string EachMinute = "* * * * *";

    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    private ScheduleStatus Schedule => ClaimRecords.FindSchedule(_world.State, "invoices")!.Status;

    private IEnumerable<Outcome> Outcomes => Schedule.History.Select(static entry => entry.Outcome);

    public void Dispose() => _world.Dispose();

    // Hangfire#1738
    [Fact]
    public void ThreeHosts_RunATimeOnce_InItsTimeZone()
    {
        _world.Application = static node => node.AddSchedule<Invoices>("invoices", "1 1 * * *", new() { TimeZone = "Europe/Vienna" });
        _world.Start().RunFor(70);

        Assert.Equal(["00:01"], Started);
        Assert.Equal("invoices:2026-01-01T00:01Z", _world.Mails[0].Attempt.JobId);
        Assert.Equal("2026-01-01 00:01 UTC: ran (run 1)", BatchJobSchedule.Describe(Assert.Single(Schedule.History)));
    }

    // Hangfire#728, #1373 and #178; meteor-synced-cron#72
    [Fact]
    public void NewSchedule_ReplacesTheOldOne_AndRunsNoPastTime()
    {
        Start("1,4 * * * *").RunFor(150);

        Declare("2,3 * * * *");
        _world.AddHost();
        _world.RunFor(120);

        Assert.Equal(["00:01", "00:03"], Started);
    }

    // Hangfire#1591
    [Fact]
    public void AllHostsWereOff_OnlyTheLastTimeRuns()
    {
        Start(EachMinute);

        Restart(offSeconds: 3_600);

        Assert.Equal(["01:00"], Started);
        Assert.Equal([Outcome.Missed, Outcome.Ran], Outcomes);
    }

    // Hangfire#1025
    [Fact]
    public void LongRun_SkipsOccurrences_AndDelaysATriggeredRun()
    {
        _world.OnMail = static run => run.WorkAsync(run.To.Length > 0 ? 90 : 1);
        Start(EachMinute).RunFor(70);

        _world.Call(0, static async c => await c.Manager.WaitAsync((await c.Schedules.TriggerAsync("invoices")).Id));

        Assert.Equal(["00:01", ""], Started);
        Assert.True(_world.Mails[1].Started >= _world.Mails[0].Started.AddSeconds(90));
        Assert.Equal([Outcome.Ran, Outcome.Skipped], Outcomes);
    }

    // Hangfire.Azure.ServiceBusQueue#14
    [Fact]
    public void Restarts_StartNoRun_AndAnInterruptedRunUsesNoRetry()
    {
        _world.OnMail = static run => run.WorkAsync(60);
        Start("1 * * * *").RunFor(70);

        Restart();
        Restart();
        _world.RunFor(60);
        Restart();

        Assert.Equal(["00:01", "00:01", "00:01"], Started);
        Assert.Equal([Outcome.Ran], Outcomes);
    }

    // Hangfire#2155 and #2196
    [Fact]
    public void RemovedFromTheCode_AddsNoJobs_AndSaysWhy()
    {
        Start(EachMinute);
        _world.Application = static node => node.AddLocks();

        Restart();
        _world.RunFor(130);

        Assert.Empty(_world.Claims(Job));
        MessageAssert.Mentions(Schedule.Problem, "missed", "no running host");
    }

    [Fact]
    public void FailedRun_IsAProblem_UntilItsRetrySucceeds()
    {
        _world.OnMail = static _ => throw new IOException("no paper");
        Start("1 * * * *").RunFor(70);
        Assert.EndsWith("failed (run 1) because IOException: no paper", Schedule.Problem, StringComparison.Ordinal);
        Assert.Equal(
            "schedule",
            Assert
                .Single(ClusterProblems.Find(_world.State, [], _world.Loop.Now, _world.Leader.Node.Manager!.FindFeatureProblems()))
                .Key.Kind
        );

        _world.OnMail = static _ => Task.CompletedTask;
        _world.Call(0, static c => c.Manager.RetryAsync("invoices:2026-01-01T00:01Z"));
        _world.RunFor(1);

        Assert.Equal([Outcome.Ran], Outcomes);
        Assert.Empty(Schedule.Problem);
    }

    [Fact]
    public void JobThatAlwaysFails_KeepsOnlyTheJobsOfItsHistory()
    {
        _world.OnMail = static _ => throw new IOException("no paper");

        Start(EachMinute).RunFor(23 * 60);

        Assert.Equal((23, ScheduleHistory.MaxEntries), (_world.Mails.Count, _world.Claims(Job).Length));
    }

    [Fact]
    public void Pause_SurvivesARestart_AndItsTimesNeverRun()
    {
        Start(EachMinute).Call(0, static c => c.Manager.PauseKindAsync("invoices"));
        Restart();
        _world.RunFor(60);

        _world.Call(0, static c => c.Manager.ResumeKindAsync("invoices"));
        _world.RunFor(60);

        Assert.Equal(["00:02"], Started);
    }

    [Fact]
    public void ScheduleOfTheCode_IsListedAndPaused_ButNotSetOrRemoved()
    {
        _world.Application = static node => node.AddSchedule<Invoices>("Invoices", EachMinute).AddJobSender<Mail>();
        _world.Start(hosts: 1).Call(0, static c => c.Schedules.PauseAsync("Invoices"));

        Assert.True(
            Assert.Single(_world.Call(0, static c => c.Schedules.ListAsync())) is { Id: "Invoices", IsDeclared: true, IsPaused: true }
        );
        Assert.NotNull(_world.Call(0, static c => c.Node.Client.Work.ResolveAsync("invoices")).Schedule);
        Assert.Equal(SwarmErrorCode.FailedPrecondition, _world.Fails(0, static c => c.Schedules.RemoveAsync("Invoices")).Code);
        Assert.Equal(
            SwarmErrorCode.FailedPrecondition,
            _world.Fails(0, static c => c.Schedules.SetAsync("Invoices", "@daily", new Mail("a"))).Code
        );
    }

    [Fact]
    public void AnotherHostHasAKindWithItsName_TheScheduleContinues_AndTakesNoJobOfThatKind()
    {
        Start(EachMinute);
        _world.Application = static node => node.AddJob<Mail, MailHandler>("invoices");
        _world.AddHost();

        _world.Call(1, static c => c.Jobs.EnqueueManyAsync(Enumerable.Repeat(new Mail("mail"), 6)));
        _world.RunFor(70);

        Assert.Equal([.. Enumerable.Repeat("mail", 6), "00:01"], Started);
    }

    [Fact]
    public void AnotherHostHasAKindWithItsName_WhoseJobNeedsNoArguments_ItTakesNoRun()
    {
        Start(EachMinute);
        _world.Application = static node => node.AddJob<Other, OtherHandler>("invoices");
        _world.AddHost();

        _world.RunFor(4 * 60);

        Assert.Equal(["00:01", "00:02", "00:03", "00:04"], Started);
    }

    [Theory]
    [InlineData("invoices", "nightly", "UTC", "is not a valid cron expression")]
    [InlineData("invoices", EachMinute, "Mars", "is unknown on this machine")]
    [InlineData("my job", EachMinute, "UTC", "is not a valid work name")]
    public void InvalidValues_AreRejected(string name, string cron, string zone, string expected)
    {
        ISwarmBuilder node = new ServiceCollection().AddSwarmNode();

        Assert.Contains(
            expected,
            Assert.Throws<ArgumentException>(() => node.AddSchedule<Invoices>(name, cron, new() { TimeZone = zone })).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void ScheduleWhoseCodeIsGone_CanBeRemoved()
    {
        Start(EachMinute);
        _world.Application = static node => node.AddJob<Mail, MailHandler>();
        Restart();

        Assert.Equal(JobChangeOutcome.Changed, _world.Call(0, static c => c.Schedules.RemoveAsync("invoices")));
        _world.RunFor(130);

        Assert.Empty(_world.Call(0, static c => c.Schedules.ListAsync()));
        Assert.Empty(ClusterProblems.Find(_world.State, [], _world.Loop.Now, _world.Leader.Node.Manager!.FindFeatureProblems()));
    }

    [Fact]
    public void SchedulesWithJobs_ShareAKind_AndADeploymentRemovesOne()
    {
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>()
                .AddJobQueue("default", static queue => queue.Concurrency = 1)
                .AddSchedule("a", EachMinute, new Mail("a"))
                .AddSchedule("b", EachMinute, new Mail("b"), new() { Priority = 1, Partition = "eu" });
        _world.Start(hosts: 1).RunFor(70);

        _world.Application = static node => node.AddJob<Mail, MailHandler>().AddSchedule("a", EachMinute, new Mail("new"));
        Restart();
        _world.RunFor(60);

        Assert.Equal(["b", "a", "new"], Started);
        Assert.Equal("eu", _world.Mails[0].Attempt.Partition);
        Assert.Equal("a", Assert.Single(_world.Call(0, static c => c.Schedules.ListAsync())).Id);
    }

    [Fact]
    public void DeploymentMovesAScheduleToAnotherKind_TheNewestHostWins()
    {
        Start(EachMinute);
        _world.Application = static node => node.AddJob<Mail, MailHandler>().AddSchedule("invoices", EachMinute, new Mail("new"));
        _world.AddHost();

        _world.RunFor(70);

        Assert.Equal(["new"], Started);
    }

    [Fact]
    public void HandlerWithoutArguments_HasAConfiguredCron_APartition_AndAFailureHandler()
    {
        _world.OnMail = static run => run.To == "00:01" ? throw new PermanentJobException("no paper") : Task.CompletedTask;
        _world.Application = static node =>
            node.AddSchedule<Invoices>("invoices", static s => s.GetRequiredService<Settings>().Cron, new() { Partition = "eu" })
                .AddJobFailureHandler<Alert>("invoices")
                .UseCronDialect(CronDialect.Quartz)
                .Services.AddSingleton(new Settings("0 1 0 ? * 5"));

        _world.Start(hosts: 1).RunFor(70);

        Assert.Equal(["00:01", "invoices:2026-01-01T00:01Z"], Started);
        Assert.Equal("eu", _world.Mails[0].Attempt.Partition);
    }

    [Fact]
    public void ScheduleWithoutAHandler_OrWithADuplicateId_IsRejected()
    {
        ISwarmBuilder node = new ServiceCollection().AddSwarmNode().AddSchedule<Invoices>("invoices", EachMinute);

        Assert.Throws<InvalidOperationException>(() => node.AddSchedule("a", EachMinute, new Mail("a")));
        Assert.Throws<ArgumentException>(() => node.AddJob<Mail, MailHandler>().AddSchedule("Invoices", EachMinute, new Mail("a")));
    }

    private void Declare(string cron) =>
        _world.Application = node => node.AddSchedule<Invoices>("invoices", cron, configure: static job => job.Retry.MaxRetries = 0);

    private ClaimWorld Start(string cron)
    {
        Declare(cron);
        return _world.Start(hosts: 1);
    }

    private void Restart(double offSeconds = 0)
    {
        _world.Stop(_world.Machines[0]);
        _world.RunFor(offSeconds);
        _world.Start(_world.Machines[0]);
        _world.RunFor(10);
    }

    private sealed record Other;

    private sealed record Settings(string Cron);

    private sealed class Alert(ClaimWorld world, SimulatedMachine host) : IJobHandler<FailedJob>
    {
        public Task HandleAsync(FailedJob job, JobAttempt attempt, CancellationToken cancellationToken) =>
            new MailHandler(world, host).HandleAsync(new Mail(job.Id), attempt, cancellationToken);
    }

    private sealed class OtherHandler : IJobHandler<Other>
    {
        public Task HandleAsync(Other job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Invoices(ClaimWorld world, SimulatedMachine host) : IJobHandler
    {
        public Task HandleAsync(JobAttempt attempt, CancellationToken cancellationToken) =>
            new MailHandler(world, host).HandleAsync(new Mail($"{attempt.ScheduledAt:HH:mm}"), attempt, cancellationToken);
    }
}
