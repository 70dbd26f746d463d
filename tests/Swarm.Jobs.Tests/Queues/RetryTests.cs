// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests what happens after an unsuccessful attempt.</summary>
public sealed class RetryTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    public void Dispose() => _world.Dispose();

    private IEnumerable<double> Gaps =>
        _world.Mails.Zip(_world.Mails.Skip(1), static (a, b) => Math.Round((b.Started - a.Started).TotalSeconds));

    [Fact]
    public void DefaultRetries_LastAboutADay()
    {
        var options = new JobRetryOptions();

        double hours = Enumerable.Range(1, options.MaxRetries).Sum(retry => options.GetDelay(retry, seed: retry).TotalHours);

        Assert.InRange(hours, 21, 26);
    }

    [Fact]
    public void JobsThatFailTogether_ReturnAtDifferentTimes()
    {
        _world.OnMail = static run => run.Attempt.Number == 1 ? throw new IOException() : Task.CompletedTask;
        _world.With(static job => job.Retry.Delay = TimeSpan.FromSeconds(100)).Start(hosts: 1);
        _world.Call(0, static c => c.Jobs.EnqueueManyAsync(Enumerable.Repeat(new Mail("a"), 100)));

        _world.RunFor(130);

        int[] seconds = [.. _world.Mails.Skip(100).Select(run => (int)(run.Started - _world.Mails[0].Started).TotalSeconds)];
        Assert.Equal(100, seconds.Length);
        Assert.InRange(seconds.Min(), 75, 85);
        Assert.InRange(seconds.Distinct().Count(), 30, 51);
    }

    [Fact]
    public void Delays_TheFunctionComesFirst_ThenTheList_WhoseLastEntryRepeats()
    {
        _world.OnMail = static _ => throw new IOException("busy");
        _world.With(static job =>
        {
            job.Retry.UseJitter = false;
            job.Retry.MaxRetries = 5;
            job.Retry.Delays = [TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(7)];
            job.Retry.DelayGenerator = static failed =>
                failed.RetryNumber switch
                {
                    2 => TimeSpan.FromSeconds(failed.Exception.Message.Length),
                    4 => throw new InvalidOperationException(),
                    _ => null,
                };
        });

        _world.Start(hosts: 1).Enqueue("a");
        _world.RunFor(60);

        Assert.Equal([1, 4, 7, 7, 7], Gaps);
        Assert.Equal(1, _world.Logged("the DelayGenerator of the job kind 'mail' threw"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void PermanentException_FailsAtOnce_AlsoFromASynchronousWait(bool isWrapped)
    {
        var error = new PermanentJobException("no such address");
        _world.OnMail = _ => throw (isWrapped ? new AggregateException(error) : (Exception)error);

        _world.Start(hosts: 1).Enqueue("a");
        _world.RunFor(60);

        Assert.Single(_world.Mails);
        Assert.True(_world.Find("a") is { State: JobState.Failed, Error.Message: "PermanentJobException: no such address" });
    }

    // oban#476, river#730, MassTransit#1433
    [Fact]
    public void Deferrals_UseNoRetry_KeepTheHeaders_AndDoNotLengthenTheBackoff()
    {
        _world.OnMail = _ =>
            _world.Mails.Count switch
            {
                <= 3 => throw new JobDeferredException(TimeSpan.FromSeconds(20)),
                4 => throw new IOException(),
                _ => Task.CompletedTask,
            };
        _world.With(static job => (job.Retry.MaxRetries, job.Retry.UseJitter) = (1, false)).Start(hosts: 1);

        _world.Enqueue("a", new() { Headers = new Dictionary<string, string> { ["tenant"] = "x" } });
        _world.RunFor(100);

        Assert.Equal([20, 20, 20, 5], Gaps);
        Assert.Equal([1, 1, 1, 1, 2], _world.Mails.Select(static run => run.Attempt.Number));
        Assert.All(_world.Mails, static run => Assert.Equal("x", run.Attempt.Headers["tenant"]));
        Assert.Equal(1, _world.Logged("Warning: attempt"));
    }

    [Fact]
    public void Caller_GivesUpAfterTheFirstFailure_TheJobContinues()
    {
        _world.OnMail = static async run =>
        {
            await run.WorkAsync(2);
            _ = run.Attempt.Number > 1 ? 0 : throw new IOException("busy");
        };
        _world.Start();

        SwarmException error = _world.Fails(1, static c =>
            c.Jobs.EnqueueAndWaitAsync(new Mail("a"), new() { UniqueKey = "a" }, JobWaitUntil.FirstFailure)
        );

        Assert.True(
            error is JobFailedException { Job: { State: JobState.Waiting, Failures: 1, Error.ExceptionType: "System.IO.IOException" } }
        );
        _world.Call(1, static c => c.Manager.WaitAsync("mail:a"));
    }

    // bullmq#2774
    [Fact]
    public void Retries_HoldUpAGroupForMinutes_TheHealthCheckSaysSo_ButNotForAJobAlone()
    {
        _world.OnMail = static run => run.To == "second" ? Task.CompletedTask : throw new IOException();
        _world.Start(hosts: 1).Enqueue("first", group: "g");
        _world.RunFor(400);
        Assert.Equal(HealthStatus.Healthy, _world.Machines[0].Health.Status);

        _world.Enqueue("second", group: "g");
        _world.RunFor(10);
        Assert.Contains("is blocking the rest of its group", _world.Machines[0].Health.Description, StringComparison.Ordinal);

        _world.Call(0, static c => c.Manager.CancelAsync("mail:first"));
        _world.RunFor(10);
        Assert.Equal(HealthStatus.Healthy, _world.Machines[0].Health.Status);
        Assert.Equal("second", Started.Last());
    }

    // bullmq#2369, sidekiq#6741
    [Fact]
    public void FailureHandler_RunsForEachCauseOfAFailure_WithItsOwnRetries()
    {
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>(static job => job.Retry.MaxRetries = 1).AddJobFailureHandler<Mail, Alarm>();
        _world.OnMail = static run =>
            run.To switch
            {
                "throws" => throw new IOException("busy"),
                "poison" => run.WorkAsync(1_000),
                _ => run.To.StartsWith("alarm", StringComparison.Ordinal) && run.Attempt.Number == 1
                    ? throw new IOException()
                    : Task.CompletedTask,
            };
        _world.Start(hosts: 1).Enqueue("fine");
        _world.Enqueue("throws");
        _world.RunFor(30);
        _world.Enqueue("poison");

        for (int crashes = 1; crashes <= 3; crashes++)
        {
            _world.Until(() => _world.Starts("poison") == crashes);
            _world.Kill(_world.Machines[0]);
            _world.Start(_world.Machines[0]);
        }

        _world.RunFor(30);
        string[] alarms =
        [
            .. _world.Mails.Where(static run => run.Attempt is { Kind: "mail.failed", Number: 2 }).Select(static run => run.To),
        ];
        Assert.Equal(["alarm mail:throws throws System.IO.IOException", "alarm mail:poison poison "], alarms);
        Assert.Equal(JobState.Failed, _world.Find("throws").State);
    }

    // sidekiq#6596
    [Fact]
    public void Checkpoint_ReachesTheNextAttempt_AfterAFailureAndAfterTheLossOfAHost()
    {
        _world.OnMail = static async run =>
        {
            await run.Attempt.SaveCheckpointAsync(run.Attempt.Checkpoint + "x");
            await (run.Attempt.Number == 1 ? throw new IOException() : run.WorkAsync(5));
        };
        _world.Start().Enqueue("a");
        _world.Until(() => _world.Mails.Count == 2);
        _world.RunFor(1);

        _world.Kill(_world.Mails[1].Host);
        _world.RunFor(30);

        Assert.Equal(["", "x", "xx"], _world.Mails.Select(static run => run.Attempt.Checkpoint));
        Assert.Equal(["a", "a", "a"], Started);
    }

    [Fact]
    public void Progress_WritesNothing_ReturnsAfterAnElection_AndEndsWithTheAttempt()
    {
        _world.OnMail = static run => run.WorkAsync(100);
        _world.Start().Enqueue("a");
        _world.RunFor(20);
        ulong index = _world.State.Index;

        for (int i = 0; i <= 1_000; i++)
        {
            _world.Mails[0].Attempt.ReportProgress(i / 2_000.0, $"row {i}");
        }

        _world.RunFor(2);
        Assert.True(_world.Find("a").Progress is { Fraction: 0.5, Text: "row 1000" });
        Assert.Equal(index, _world.State.Index);
        _world.Leader.Node.Lifecycle.Consensus!.StepDown();
        _world.RunFor(15);
        Assert.Equal(0.5, Assert.Single(_world.Call(0, static c => c.Manager.ListAsync())).Progress?.Fraction);
        _world.RunFor(100);
        Assert.Null(_world.Find("a").Progress);
    }

    private sealed class Alarm(ClaimWorld world, SimulatedMachine host) : IJobHandler<FailedJob<Mail>>
    {
        public Task HandleAsync(FailedJob<Mail> job, JobAttempt attempt, CancellationToken cancellationToken) =>
            new MailHandler(world, host).HandleAsync(
                new Mail($"alarm {job.Id} {job.Job.To} {job.Error.ExceptionType}"),
                attempt,
                cancellationToken
            );
    }
}
