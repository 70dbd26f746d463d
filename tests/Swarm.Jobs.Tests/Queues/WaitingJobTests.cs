// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Tests wait reasons, and how jobs that would wait forever are reported. Uses simulated time.</summary>
public sealed class WaitingJobTests : IDisposable
{
    private readonly ClaimWorld _world = new() { OnMail = static run => run.WorkAsync(3_600) };

    public void Dispose() => _world.Dispose();

    [Fact]
    public void EachReason_HasItsPublicName_AndItsWords()
    {
        Assert.Equal(Enum.GetNames<WaitReason>(), Enum.GetNames<JobWaitReason>());
        Assert.All(Enum.GetValues<WaitReason>().Skip(1), static reason => Assert.NotEmpty(WaitReasons.Describe(reason)));
    }

    [Fact]
    [Slow]
    public void Caller_WaitsForAJob_SendsNothingUntilItsEnd()
    {
        const int Worker = 3;
        _world.OnMail = static run => run.WorkAsync(200);
        _world.Start(hosts: 4).Enqueue("a");
        _world.RunFor(20);
        long idle = CountMessages();

        Task<JobResult> wait = _world.Begin(Worker, static c => c.Manager.WaitAsync("mail:a"));
        _world.RunFor(1);

        // Polling every 10 s would add 6 calls, each with a leadership confirmation.
        Assert.InRange(CountMessages(), 0, idle + 20);
        _world.Await(wait);
        Assert.InRange((_world.Loop.Now - _world.Mails.Single().Started).TotalSeconds, 200, 200.1);

        long CountMessages()
        {
            long before = _world.Network.Sent;
            _world.RunFor(60);
            return _world.Network.Sent - before;
        }
    }

    [Theory]
    [InlineData("leader dies")]
    [InlineData("caller is cut off")]
    [InlineData("job is deleted")]
    [InlineData("quorum is lost")]
    public void Caller_WaitsForAJob_LearnsWhatBecameOfIt(string fault)
    {
        const int Worker = 3;
        _world.OnMail = static run => run.ReturnAsync("sent");
        _world
            .Start(hosts: 4)
            .Call(0, static c => c.Jobs.EnqueueAsync(new Mail("a"), new() { UniqueKey = "a", Delay = TimeSpan.FromSeconds(20) }));
        Task<JobResult>[] waits = [.. Enumerable.Range(0, 2).Select(_ => _world.Begin(Worker, static c => c.Manager.WaitAsync("mail:a")))];
        _world.RunFor(18);

        switch (fault)
        {
            case "leader dies":
                _world.Kill(_world.Leader, silently: true);
                break;
            case "caller is cut off":
                _world.Network.Isolate(_world.Machines[Worker].Name);
                _world.RunFor(5);
                _world.Network.Heal();
                break;
            case "job is deleted":
                _world.Call(0, static c => c.Manager.DeleteAsync("mail:a"));
                break;
            default:
                _world.Kill(_world.Machines[0]);
                _world.Kill(_world.Machines[1]);
                break;
        }

        Assert.InRange(_world.Until(() => Array.TrueForAll(waits, static wait => wait.IsCompleted)), 0, 20);
        string expected = fault switch
        {
            "job is deleted" => "NotFound",
            "quorum is lost" => "Unavailable",
            _ => "sent",
        };
        Assert.All(waits, wait =>
            Assert.Equal(expected, wait.Exception?.InnerException is SwarmException e ? $"{e.Code}" : wait.Result.Text)
        );
    }

    [Fact]
    public void Caller_WaitsForAJobThatFails_GetsTheTypeOfItsException()
    {
        _world.OnMail = static _ => throw new IOException("no paper");
        _world.With(static job => job.Retry.MaxRetries = 0).Start(hosts: 1);

        JobInfo job = Assert.IsType<JobFailedException>(_world.Fails(0, static c => c.Jobs.EnqueueAndWaitAsync(new Mail("a")))).Job;

        Assert.Equal((JobState.Failed, 1, "System.IO.IOException"), (job.State, job.Failures, job.Error?.ExceptionType));
    }

    [Fact]
    public void EachJobThatWaits_SaysWhy()
    {
        _world.WithQueue(static queue => queue.Concurrency = 2).Start(hosts: 1).Enqueue("first", group: "g");
        _world.Enqueue("second", group: "g");
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail("later"), new() { UniqueKey = "later", Delay = TimeSpan.FromHours(1) }));
        Assert.Equal([JobWaitReason.Group, JobWaitReason.Delay], ListReasons().Reverse());

        _world.Enqueue("other");
        _world.Enqueue("third");
        Assert.Equal((JobWaitReason.None, JobWaitReason.NoCapacity), (_world.Find("other").WaitReason, _world.Find("third").WaitReason));

        Assert.Equal(JobWaitReason.Group, _world.Find("second").WaitReason);
        Assert.Contains(JobWaitReason.Group, ListReasons());

        _world.Call(0, static c => c.Manager.PauseKindAsync("mail"));
        Assert.Equal([JobWaitReason.Paused], ListReasons().Distinct());
    }

    [Fact]
    [Slow]
    public void NoHostHasTheHandler_After30Seconds_AllHostsSaySoOnce()
    {
        _world.WithQueue(static queue => queue.Concurrency = 0).Start();
        _world.With(static _ => { }).Stop(_world.AddHost());
        _world.Enqueue("a");
        _world.RunFor(25);
        Assert.Equal((JobWaitReason.NoHost, HealthStatus.Healthy), (_world.Find("a").WaitReason, _world.Machines[1].Health.Status));

        _world.RunFor(20);
        Assert.Contains("add 'mail' to JobOptions.FormerNames", _world.Machines[1].Health.Description, StringComparison.Ordinal);
        _world.RunFor(1_200);
        Assert.Equal(3, _world.Logged("no host has a handler"));

        _world.Start(_world.Machines[3]);
        _world.Until(() => _world.Machines[1].Health.Status == HealthStatus.Healthy);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Handler_WaitsForItsContinuation_OrForTheOnlyPlaceOfItsPartition_IsReported(bool follows)
    {
        var options = new EnqueueOptions { After = follows ? "mail:a" : null };
        _world.OnMail = run => run.Caller.Jobs.EnqueueAndWaitAsync(new Mail("child"), options, run.Stop);
        _world.WithQueue(queue => queue.Limits.MaxConcurrencyPerPartition = follows ? null : 1).Start(hosts: 1).Enqueue("a");

        _world.RunFor(15);

        Assert.Contains("which cannot finish until it does", _world.Machines[0].Health.Description, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("child", 2, "all 2 handlers of the queue 'default' on this host are waiting for jobs that need the same capacity")]
    [InlineData("child", 3, null)]
    [InlineData("group", 9, "is waiting for the job 'mail:child-a', which cannot finish until it does")]
    [InlineData("itself", 9, "is waiting for the job 'mail:a', which cannot finish until it does")]
    [InlineData("lock", 9, "is waiting for the lock 'a', which it holds itself")]
    public void HandlersThatWaitForThemselves_AreReported(string kind, int concurrency, string? problem)
    {
        _world.OnMail = run => run.To.Length > 1 ? run.WorkAsync(3_600) : WaitAsync(run);
        _world.WithQueue(queue => queue.Concurrency = concurrency).Start(hosts: 1).Enqueue("a", group: "a");
        _world.Enqueue("b", group: "b");

        _world.RunFor(15);

        HealthCheckResult health = _world.Machines[0].Health;
        Assert.Equal(problem is null ? HealthStatus.Healthy : HealthStatus.Degraded, health.Status);
        Assert.True(
            problem is null || (health.Description!.Contains(problem, StringComparison.Ordinal) && _world.Logged(problem) == 1),
            health.Description
        );
        _world.Call(0, static c => c.Manager.CancelAsync("mail:a"));
        _world.Call(0, static c => c.Manager.CancelAsync("mail:b"));
        _world.Until(() => _world.Machines[0].Health.Status == HealthStatus.Healthy);

        async Task WaitAsync(MailRun run)
        {
            await run.WorkAsync(1);
            await using IClusterLock held = await run.Caller.Locks.AcquireAsync(run.To);
            string key = kind == "itself" ? run.To : $"child-{run.To}";
            var child = new EnqueueOptions { UniqueKey = key, Group = kind == "group" ? run.To : null };
            await (
                kind == "lock"
                    ? (Task)run.Caller.Locks.AcquireAsync(run.To, run.Stop)
                    : run.Caller.Jobs.EnqueueAndWaitAsync(new Mail("child"), child, run.Stop)
            );
        }
    }

    [Fact]
    public void TwoJobsThatWaitForEachOther_AreReported()
    {
        _world.Application = static node =>
            node.AddJobQueue("mail", static queue => queue.Concurrency = 1)
                .AddJob<Mail, MailHandler>(static job => job.Queue = "mail")
                .AddJob<Letter, LetterHandler>();
        _world.OnMail = static run => run.Caller.Jobs.EnqueueAndWaitAsync(new Letter(), null, run.Stop);
        _world.Start(hosts: 1).Enqueue("a");

        _world.RunFor(15);

        Assert.Equal(1, _world.Logged("all 1 handlers of the queue 'mail' on this host are waiting"));
    }

    [Fact]
    public void TwoHandlersTakeTwoLocksInOppositeOrders_TheyAreReported()
    {
        _world.OnMail = static async run =>
        {
            await using IClusterLock first = await run.Caller.Locks.AcquireAsync(run.To);
            await run.WorkAsync(1);
            await using IClusterLock second = await run.Caller.Locks.AcquireAsync(run.To == "a" ? "b" : "a");
        };
        _world.Start(hosts: 1).Enqueue("a");
        _world.Enqueue("b");

        _world.RunFor(15);

        Assert.Equal(1, _world.Logged("whose holder is waiting for one of its locks"));
    }

    private IEnumerable<JobWaitReason> ListReasons() =>
        _world.Call(0, static c => c.Manager.ListAsync(new() { State = JobState.Waiting })).Select(static job => job.WaitReason);

    private sealed record Letter;

    private sealed class LetterHandler(IJobClient jobs) : IJobHandler<Letter>
    {
        public Task HandleAsync(Letter job, JobAttempt attempt, CancellationToken cancellationToken) =>
            jobs.EnqueueAndWaitAsync(new Mail("b"), null, cancellationToken);
    }
}
