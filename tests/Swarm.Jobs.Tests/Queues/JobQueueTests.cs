// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;
using ClaimAction = Swarm.Api.Ext.ClaimCommand.ActionOneofCase;

namespace Swarm.Jobs.Tests;

/// <summary>Tests jobs on full hosts, in simulated time.</summary>
public sealed class JobQueueTests : IDisposable
{
    private const string Job = "job/mail";

    private readonly ClaimWorld _world = new();

    private IEnumerable<string> Started => _world.Mails.Select(static run => run.To);

    public void Dispose() => _world.Dispose();

    [Fact]
    public void TwoThousandJobs_RunOnceOnAllHosts_AndShareLogEntries()
    {
        _world.Start();
        ulong before = _world.State.Index;

        Task<EnqueueResult>[] calls = _world.Call(1, static c =>
            Task.FromResult(Enumerable.Range(0, 2_000).Select(i => c.Jobs.EnqueueAsync(new Mail($"{i}"))).ToArray())
        );
        _world.RunFor(10);

        Assert.All(calls, static call => Assert.True(call.IsCompletedSuccessfully));
        Assert.Equal((2_000, 2_000), (_world.Mails.Count, _world.Mails.DistinctBy(static m => m.To).Count()));
        Assert.Equal(3, _world.Mails.DistinctBy(static m => m.Host).Count());
        Assert.Empty(_world.Claims(Job));
        Assert.Equal(0, ClaimRecords.GetCounters(_world.State).JobBytes);
        Assert.InRange(_world.State.Index - before, 1ul, 1_000ul);
    }

    [Fact]
    public void Result_TooLarge_FailsWithoutRepeatingTheWork()
    {
        _world.OnMail = static run => run.ReturnAsync(new string('x', 5_000));

        SwarmException error = _world.Start(hosts: 1).Fails(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("a")));

        Assert.Contains("the limit is 4096", error.Message, StringComparison.Ordinal);
        Assert.Single(_world.Mails);
    }

    [Fact]
    public void NewLeader_ReadsALongQueueInSteps_AndNoKeyStops()
    {
        _world.Start().Call(0, static c => c.Manager.PauseKindAsync("mail"));
        _world.Call(0, static c => c.Keys.SetAsync(["a", "b", "c"]));
        _world.Call(0, static c => Enumerable.Range(0, 4_500).Select(i => c.Jobs.EnqueueAsync(new Mail($"{i}"))).ToArray()[^1]);
        var streams = new ClaimStreamsMachine();
        Claim key = _world.Claims("key/tenant")[0];

        streams.StartLeading(_world.State, _world.Loop.Now);
        streams.Open(1, key.LeaseId, key.NodeId);
        streams.OnTimer(_world.Loop.Now);
        Assert.Empty(streams.Outputs.Take());
        streams.OnTimer(_world.Loop.Now);
        Assert.Single(streams.Outputs.Take());

        _world.Leader.Node.Lifecycle.Consensus!.StepDown();
        _world.RunFor(10);
        _world.Call(0, static c => c.Keys.AddAsync("d"));
        _world.RunFor(1);
        Assert.Equal([true, true, true, true], _world.Tenants.Select(static run => run.IsRunning));
        Assert.Equal(["a", "b", "c", "d"], _world.Call(1, static c => c.Keys.ListAsync()));
        Assert.Equal(1_234, _world.Call(1, static c => c.Manager.ListAsync(new() { State = JobState.Waiting, Limit = 1_234 })).Count);
    }

    [Fact]
    public void Concurrency_LimitsEachHost()
    {
        Start(queue: static queue => queue.Concurrency = 2);
        _world.OnMail = static run => run.WorkAsync(60);

        Enumerable.Range(0, 10).ToList().ForEach(i => Enqueue($"{i}"));
        _world.RunFor(5);

        Assert.Equal([2, 2, 2], _world.Mails.CountBy(static m => m.Host).Select(static p => p.Value));
    }

    [Fact]
    public void SameUniqueKey_RunsOnce_UntilTheRetentionHasEnded()
    {
        Start(static job => job.Retention = TimeSpan.FromSeconds(20), hosts: 1);

        Enqueue("a");
        Enqueue("A");
        _world.RunFor(19);
        Enqueue("a");
        _world.RunFor(3);
        Assert.Equal(["a", "A"], Started);

        Enqueue("a");
        _world.Until(() => _world.Mails.Count == 3);
    }

    [Fact]
    public void Run_OnAWorker_GetsTheResult()
    {
        _world.Start(hosts: 4);
        _world.OnMail = static run =>
        {
            run.Attempt.SetResultText($"sent to {run.To}");
            return Task.CompletedTask;
        };

        Assert.Equal("sent to ann", _world.Call(3, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("ann"))).Text);
    }

    [Fact]
    public void FailingJob_BlocksNobody_BacksOff_AndStaysUntilItIsRetried()
    {
        Start(static job => (job.Retry.MaxRetries, job.Retry.UseJitter) = (3, false), static queue => queue.Concurrency = 1, hosts: 1);
        _world.OnMail = static run => run.To == "bad" ? throw new IOException("no such mailbox") : Task.CompletedTask;

        Enqueue("bad");
        Enqueue("good");
        SwarmException error = _world.Fails(0, static c => c.Manager.WaitAsync("mail:bad"));

        MessageAssert.Mentions(error.Message, "'mail:bad'", "IOException: no such mailbox");
        Assert.Equal([0, 0, 5, 15, 35], _world.Mails.Select(m => Math.Round((m.Started - _world.Mails[0].Started).TotalSeconds)));
        Assert.Equal(4, Assert.Single(_world.Call(0, static c => c.Manager.ListAsync(new() { State = JobState.Failed }))).Failures);
        _world.OnMail = static _ => Task.CompletedTask;
        _world.Call(0, static c => c.Manager.RetryAsync("mail:bad"));
        Wait("bad");
    }

    [Fact]
    public void Group_KeepsItsOrder_ThroughRetries()
    {
        _world.Start();
        _world.OnMail = static run => run is { To: "1", Attempt.Number: 1 } ? throw new IOException() : run.WorkAsync(1);

        Enqueue("1", group: "ann");
        Enqueue("2", group: "ann");
        Enqueue("3", group: "ann");
        Enqueue("other", group: "bob");
        Wait("3");

        Assert.Equal(["1", "other", "1", "2", "3"], Started);
        Assert.NotEqual(_world.Mails[0].Host, _world.Mails[2].Host);
    }

    // Hangfire#90, Hangfire.PostgreSql#130: a long job ran again after the 30-minute invisibility timeout.
    [Fact]
    public void LongJob_IsNotStartedAgain()
    {
        _world.Start(hosts: 1);
        _world.OnMail = static run => run.WorkAsync(1_900);

        Enqueue("long");
        _world.RunFor(1_901);

        Assert.Single(_world.Mails);
        Assert.Equal(JobState.Succeeded, Find("long").State);
    }

    // Hangfire#859: the job was stuck in Processing. Hangfire#2380: after a manual retry, it ran twice concurrently.
    [Fact]
    public void HostIsKilled_AndSomebodyRetries_TheJobRunsOnceMore()
    {
        MailRun first = StartOnWorker(static run => run.WorkAsync(20));

        _world.Kill(first.Host);
        _world.Call(0, static c => c.Manager.RetryAsync("mail:a"));

        Assert.InRange(_world.Until(() => _world.Mails.Count == 2), 5, 7);
        Wait("a");
        Assert.Equal(2, _world.Mails.Count);
        Assert.True(_world.Mails[1].Attempt.FencingToken > first.Attempt.FencingToken);
    }

    // Hangfire.Mongo#307, Hangfire.Redis.StackExchange#135: the old attempt removed the job while the new attempt was running it.
    [Fact]
    public void PausedHost_ReturnsWithAResult_WhichDoesNotEndTheNewAttempt()
    {
        MailRun first = StartOnWorker(run => run.HangAsync(_world.Mails.Count == 1 ? 2 : 60));

        first.Host.Host.Pause(TimeSpan.FromSeconds(15));
        _world.RunFor(25);

        Assert.Equal((2, JobState.Running), (_world.Mails.Count, Find("a").State));
        Assert.False(_world.Mails[1].Stop.IsCancellationRequested);
    }

    // Hangfire.PostgreSql#352: the job was not requeued after its worker stopped.
    [Fact]
    public void HostStops_TheJobMovesAfterItsGrace_WithoutAFailure()
    {
        MailRun first = StartOnWorker(static run => run.WorkAsync(60));

        _world.Stop(first.Host);

        Assert.InRange(_world.Until(() => _world.Mails.Count == 2), 0, 0.1);
        Assert.InRange((_world.Mails[1].Started - first.Started).TotalSeconds, 5, 6);
        Assert.True(_world.Claims(Job) is [{ Failures: 0, Crashes: null }]);
    }

    [Fact]
    public void Timeout_CancelsTheAttempt_AndCountsAsAFailure()
    {
        Start(static job => job.Timeout = TimeSpan.FromSeconds(2), hosts: 1);
        _world.OnMail = static run => run.WorkAsync(60);

        Enqueue("slow");
        _world.RunFor(3);

        Assert.Equivalent(
            new
            {
                Id = "mail:slow",
                State = JobState.Waiting,
                Failures = 1,
                Error = new JobError
                {
                    ExceptionType = "System.TimeoutException",
                    Message = "TimeoutException: the attempt exceeded its timeout of 2s",
                },
                WaitReason = JobWaitReason.RetryDelay,
            },
            Find("slow")
        );
    }

    [Fact]
    public void HandlerThatHangs_DoesNotHideALostLease()
    {
        MailRun run = StartOnWorker(static run => run.HangAsync(1_000));

        _world.Network.Isolate(run.Host.Name);
        _world.RunFor(60);

        MessageAssert.Mentions(run.Host.Health.Description, "'mail:a'", "no lease");
    }

    [Fact]
    public void HandlerThatHangs_KeepsItsClaim_UntilAnOperatorRevokesIt()
    {
        MailRun run = StartOnWorker(static run => run.HangAsync(1_000));

        _world.Call(0, static c => c.Manager.CancelAsync("mail:a"));
        _world.RunFor(20);

        Assert.Equal(JobState.Running, Find("a").State);
        MessageAssert.Mentions(run.Host.Health.Description, "'mail:a'", "ignoring cancellation");
        _world.Send(0, ClaimAction.Revoke, _world.Claims(Job)[0]);
        Assert.Equal(SwarmErrorCode.Aborted, _world.Fails(0, static c => c.Manager.WaitAsync("mail:a")).Code);
    }

    [Fact]
    public void Worker_CannotEndOrRevokeTheClaimOfAnotherHost()
    {
        MailRun run = StartOnWorker(static run => run.WorkAsync(60));
        int other = run.Host == _world.Machines[3] ? 4 : 3;
        Claim claim = _world.Claims(Job)[0];

        _world.Send(other, ClaimAction.Succeeded, claim);
        SwarmException error = Assert.Throws<SwarmException>(() => _world.Send(other, ClaimAction.Revoke, claim));
        var release = new RenewLeaseRequest { LeaseId = claim.LeaseId, Release = true };
        _world.Call(other, c => new Api.Ext.Claims.ClaimsClient(c.Node.Client.Invoker).RenewAsync(release).ResponseAsync);

        Assert.Equal(SwarmErrorCode.PermissionDenied, error.Code);
        Assert.Equal(claim, _world.Claims(Job)[0]);
    }

    [Fact]
    public void PauseDelayAndCancellation_SurviveAPowerFailure()
    {
        _world.Start();
        _world.Call(0, static c => c.Manager.PauseKindAsync("mail"));
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail("later"), new() { Delay = TimeSpan.FromSeconds(60) }));
        Enqueue("now");
        Enqueue("never");
        _world.Call(0, static c => c.Manager.CancelAsync("mail:never"));

        _world.Machines.ForEach(host => _world.Kill(host));
        _world.Machines.ForEach(host => _world.Start(host));
        _world.RunFor(30);
        Assert.Empty(_world.Mails);
        _world.Call(0, static c => c.Manager.ResumeKindAsync("mail"));

        Assert.InRange(_world.Until(() => _world.Mails.Count == 2), 29, 31);
        Assert.Equal(["now", "later"], Started);
    }

    [Fact]
    public void NoQuorum_TheCallerGetsAnErrorInSeconds_AndCanRepeat()
    {
        _world.Start();
        _world.Kill(_world.Machines[1]);
        _world.Kill(_world.Machines[2]);
        DateTimeOffset start = _world.Loop.Now;

        Assert.Equal(SwarmErrorCode.Unavailable, Assert.Throws<SwarmException>(() => Enqueue("a")).Code);
        Assert.InRange((_world.Loop.Now - start).TotalSeconds, 10, 11);
        _world.Start(_world.Machines[1]);
        Enqueue("a");
        Wait("a");
        Assert.Single(_world.Mails);
    }

    [Fact]
    public void BadCalls_GetClearErrors()
    {
        Start(static job => job.MaxJobs = 1, hosts: 1);
        _world.OnMail = static run => run.WorkAsync(60);
        Enqueue("a");

        Assert.StartsWith(
            "the job kind 'mail' is full: 0 waiting, 1 running",
            Assert.Throws<SwarmException>(() => Enqueue("b")).Message,
            StringComparison.Ordinal
        );
        Assert.Throws<ArgumentException>(() => _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail(new string('x', 270_000)))));
        Assert.Throws<ArgumentException>(() => Enqueue(""));
        Assert.Throws<InvalidOperationException>(() => _world.Call(0, static c => c.Jobs.EnqueueAsync("no job")));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, _world.Fails(0, static c => c.Manager.DeleteAsync("mail:a")).Code);
        Assert.Equal(SwarmErrorCode.NotFound, _world.Fails(0, static c => c.Manager.WaitAsync("mail:b")).Code);
    }

    [Fact]
    public void JobOfAnotherVersion_FailsWithTheReason()
    {
        Start(static job => job.Retry.MaxRetries = 0, hosts: 1);

        _world.Send(
            0,
            new ClaimCommand
            {
                Work = Job,
                Key = "a",
                Enqueue = new()
                {
                    Job = new() { Arguments = ByteString.CopyFromUtf8("""{"Receiver":"ann"}"""), KeepMs = 60_000 },
                },
            }
        );

        Assert.Contains(
            "cannot read the job as Mail",
            Assert.Throws<JobFailedException>(() => Wait("a")).Message,
            StringComparison.Ordinal
        );
        Assert.Empty(_world.Mails);
    }

    [Fact]
    public void LargeJobs_AreSplitIntoLogEntries()
    {
        Start(queue: static queue => queue.Concurrency = 100, hosts: 1);
        _world.OnMail = static run => run.Attempt.Number == 1 ? throw new IOException() : Task.CompletedTask;

        _world.Call(0, static c =>
            Enumerable.Range(0, 100).Select(_ => c.Jobs.EnqueueAsync(new Mail(new string('x', 32_000)))).ToArray()[^1]
        );
        _world.RunFor(10);

        Assert.Equal(200, _world.Mails.Count);
        Assert.Empty(_world.Claims(Job));
    }

    [Fact]
    public void Trace_ContinuesInTheHandler()
    {
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == SwarmTelemetry.Hosting,
            Sample = static (ref options) =>
                options.Name is "send" or "process" ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
        };
        ActivitySource.AddActivityListener(listener);
        _world.Start(hosts: 1);
        var seen = new TaskCompletionSource<Activity>();
        _world.OnMail = _ => Task.FromResult(seen.TrySetResult(Activity.Current!));

        ActivityTraceId trace = _world.Call(0, static async c =>
        {
            using Activity order = new Activity("order").Start();
            await c.Jobs.EnqueueAsync(new Mail("ann"));
            return order.TraceId;
        });

        Activity span = _world.Await(seen.Task);
        Assert.Equal((trace, "process mail", true), (span.TraceId, span.DisplayName, span.HasRemoteParent));
    }

    [Fact]
    public void Options_OutOfRange_StopTheStart()
    {
        var error = Assert.Throws<OptionsValidationException>(() => Start(queue: static queue => queue.Concurrency = -1));

        MessageAssert.Mentions(error.Message, "JobQueueOptions.Concurrency", "'default'", "-1", "0 and 10000");
    }

    private void Start(Action<JobOptions>? job = null, Action<JobQueueOptions>? queue = null, int hosts = 3)
    {
        _world.Application = node => node.AddJob<Mail, MailHandler>(job).AddJobQueue("default", queue);
        _world.Start(hosts);
    }

    // Only the two workers run jobs, so their faults do not trigger an election.
    private MailRun StartOnWorker(Func<MailRun, Task> handle)
    {
        Start(queue: static queue => queue.Concurrency = 0);
        Start(hosts: 5);
        _world.OnMail = handle;
        Enqueue("a");
        _world.Until(() => _world.Mails.Count == 1);
        return _world.Mails[0];
    }

    private void Enqueue(string key, string? group = null) =>
        _world.Call(0, c => c.Jobs.EnqueueAsync(new Mail(key), new() { UniqueKey = key, Group = group }));

    private void Wait(string key) => _world.Call(0, c => c.Manager.WaitAsync($"mail:{key}"));

    private JobInfo Find(string key) => _world.Call(0, c => c.Manager.FindAsync($"mail:{key}"))!;
}
