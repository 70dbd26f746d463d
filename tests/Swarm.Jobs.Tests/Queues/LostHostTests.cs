// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Swarm.Jobs.Tests;

/// <summary>Tests what happens to a lost host's jobs, in simulated time.</summary>
public sealed class LostHostTests : IDisposable
{
    private readonly ClaimWorld _world = new() { OnMail = static run => run.WorkAsync(3_600) };

    private SimulatedMachine LastHost => _world.Mails[^1].Host;

    private Claim Stored => _world.Claims("job/mail")[0];

    public void Dispose() => _world.Dispose();

    [Fact]
    public void OnlyHost_StopsAtABreakpointForTenMinutes_NothingRestarts()
    {
        _world.With(static job => job.Timeout = TimeSpan.FromMinutes(5));
        Action<ISwarmBuilder> jobs = _world.Application;
        _world.Application = node => jobs(node.AddReplicated<Idle>("idle"));
        _world.Start(hosts: 1).Enqueue("a");
        _world.Call(0, static c => c.Keys.AddAsync("key"));
        IClusterLock held = _world.Call(0, static c => c.Locks.AcquireAsync("lock"));
        _world.RunFor(1);
        string task = _world.State.All<ClusterTask>().Single().Id;

        for (int i = 0; i < 4; i++)
        {
            LastHost.Host.Pause(TimeSpan.FromMinutes(10));
            _world.RunFor(599);
            Assert.True(_world.Mails[0].Attempt.IsHeld && held.IsHeld);
            _world.RunFor(30);
        }

        Assert.False(Assert.Single(_world.Mails).Stop.IsCancellationRequested || held.Lost.IsCancellationRequested);
        Assert.True(Assert.Single(_world.Tenants).IsRunning);
        Assert.Equal(task, _world.State.All<ClusterTask>().Single().Id);
    }

    [Fact]
    public void OnlyHost_AdmitsASecondNode_TheUsualRulesApplyAgain()
    {
        _world.Start(hosts: 1).Call(0, static c => c.Keys.AddAsync("key"));
        _world.Machines[0].Host.Pause(TimeSpan.FromMinutes(1));
        _world.RunFor(60);
        _world.Start(hosts: 3);
        Assert.Single(_world.Tenants);

        _world.Machines[0].Host.Pause(TimeSpan.FromMinutes(1));

        _world.Until(() => _world.Tenants.Count == 2);
        Assert.False(_world.Tenants[0].Context.IsHeld);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData("pause")]
    [InlineData("network")]
    [InlineData("stop")]
    [InlineData("stop without a quorum")]
    public void EventsThatEndNoProcess_NeverCount_AlsoIfTheHandlerIgnoresItsToken(string kind)
    {
        _world.OnMail = run => kind.StartsWith("stop", StringComparison.Ordinal) ? run.HangAsync(3_600) : run.WorkAsync(3_600);
        _world.Start().Enqueue("a");
        for (int round = 1; round <= 5; round++)
        {
            _world.Until(() => _world.Mails.Count == round);
            SimulatedMachine host = LastHost;
            if (kind == "pause")
            {
                host.Host.Pause(TimeSpan.FromSeconds(10));
            }
            else if (kind != "stop")
            {
                _world.Network.Isolate(host.Name);
            }

            if (kind.StartsWith("stop", StringComparison.Ordinal))
            {
                _world.Stop(host);
                _world.Start(host);
            }

            _world.RunFor(9);
            _world.Network.Heal();
            _world.Until(() =>
                _world.Mails.Count > round
                && _world.Machines.TrueForAll(static h => h.Program.Services.GetRequiredService<ClaimRunner>().HasLease)
            );
        }

        _world.RunFor(5);
        Assert.True(Stored is { State: Claim.Types.State.Running, Failures: 0, Crashes: null }, $"{Stored}");
    }

    [Fact]
    public void ThreeHostsAreCutOff_TheJobWaitsForTheirReturn_AndThenRuns()
    {
        _world.WithQueue(static queue => queue.Concurrency = 0).Start();
        _world.With(static _ => { }).Start(hosts: 7).Enqueue("a");
        for (int round = 1; round <= 3; round++)
        {
            _world.Until(() => _world.Mails.Count == round);
            _world.Network.Isolate(LastHost.Name);
        }

        _world.RunFor(400);
        Assert.Equal(JobWaitReason.LostHosts, _world.Find("a").WaitReason);
        Assert.Contains("is stuck", _world.Leader.Health.Description, StringComparison.Ordinal);

        _world.Network.Heal();
        _world.Until(() => _world.Mails.Count == 4);
    }

    [Fact]
    public void ThreeHostsAreCutOff_ARetryAddsNothingToTheCrashCount_SoTheFirstCrashDoesNotFailTheJob()
    {
        _world.WithQueue(static queue => queue.Concurrency = 0).Start();
        _world.With(static _ => { }).Start(hosts: 7).Enqueue("a");
        for (int round = 1; round <= 3; round++)
        {
            _world.Until(() => _world.Mails.Count == round);
            _world.Network.Isolate(LastHost.Name);
        }

        _world.RunFor(20);
        _world.Call(0, static c => c.Manager.RetryAsync("mail:a"));
        _world.Until(() => _world.Mails.Count == 4);
        _world.Kill(LastHost);
        _world.Start(LastHost);
        _world.RunFor(20);

        Assert.True(Stored is { State: Claim.Types.State.Waiting, Crashes.CrashCount: 1 }, $"{Stored}");
        _world.Network.Heal();
        _world.Until(() => _world.Mails.Count == 5);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void JobThatEndsItsProcess_FailsAlone_AndIsInTheLog(int hosts)
    {
        _world.OnMail = static run => run.WorkAsync(8);
        _world.Start(hosts);
        Enumerable.Range(0, 8).ToList().ForEach(i => _world.Enqueue($"{i}"));
        _world.Enqueue("poison");

        for (int crashes = 1; crashes <= 3; crashes++)
        {
            _world.Until(() => _world.Starts("poison") == crashes);
            _world.RunFor(1);
            SimulatedMachine host = _world.Mails.FindLast(static m => m.To == "poison")!.Host;
            _world.Kill(host);
            _world.RunFor(1);
            _world.Start(host);
        }

        _world.RunFor(120);
        Assert.StartsWith("3 processes died", _world.Find("poison").Error?.Message, StringComparison.Ordinal);
        Assert.Equal((3, 1), (_world.Starts("poison"), _world.Logged("the job 'mail:poison' failed and will not run again")));
        Assert.Equal(8, _world.Call(0, static c => c.Manager.ListAsync(new() { State = JobState.Succeeded })).Count);
    }

    [Fact]
    public void JobThatEndsTheOnlyHost_FailsAlone_AndAJobOfAnotherQueueSucceeds()
    {
        _world.Application = static node =>
            node.AddJob<Mail, MailHandler>().AddJobQueue("parcels").AddJob<Parcel, ParcelHandler>(static job => job.Queue = "parcels");
        _world.OnMail = static run => run.WorkAsync(run.To == "neighbour" ? 15 : 4);
        _world.Start(hosts: 1);
        _world.Enqueue("innocent-1");
        _world.Enqueue("innocent-2");
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Parcel("neighbour"), new() { UniqueKey = "neighbour" }));
        _world.Enqueue("poison");

        for (int crashes = 1; crashes <= 3; crashes++)
        {
            _world.Until(() => _world.Starts("poison") == crashes);
            _world.RunFor(1);
            _world.Kill(_world.Machines[0]);
            _world.Start(_world.Machines[0]);
        }

        _world.RunFor(120);
        Assert.Equal(
            ["innocent-1 Succeeded", "innocent-2 Succeeded", "neighbour Succeeded", "poison Failed"],
            _world
                .Claims("job/mail")
                .Concat(_world.Claims("job/parcel"))
                .Select(static c => $"{c.Key} {c.State}")
                .Order(StringComparer.Ordinal)
        );
        Assert.Equal(3, _world.Starts("poison"));
    }

    [Fact]
    public void AfterOneKill_AllJobsRunInParallel_AndAfterTheSecondEachSaysWhyItWaits()
    {
        _world.Start(hosts: 1);
        Enumerable.Range(0, 10).ToList().ForEach(i => _world.Enqueue($"{i}"));
        _world.RunFor(20);

        Restart();
        Assert.Equal(20, _world.Mails.Count);

        Restart();
        Assert.Equal((21, JobWaitReason.Quarantined), (_world.Mails.Count, _world.Find("9").WaitReason));

        void Restart()
        {
            _world.Kill(_world.Machines[0]);
            _world.Start(_world.Machines[0]);
            _world.RunFor(5);
        }
    }

    [Fact]
    public void AfterThePoisonJobHasFailed_ItsNeighborsRunInParallelAgain()
    {
        _world.Start(hosts: 1).Enqueue("poison");
        Enumerable.Range(0, 5).ToList().ForEach(i => _world.Enqueue($"{i}"));

        for (int crashes = 0; crashes < 3; crashes++)
        {
            _world.RunFor(5);
            _world.Kill(_world.Machines[0]);
            _world.Start(_world.Machines[0]);
        }

        _world.RunFor(5);
        Assert.Equal(JobState.Failed, _world.Find("poison").State);
        Assert.Equal(
            5,
            _world
                .Claims("job/mail")
                .Count(static claim => claim is { State: Claim.Types.State.Running, Crashes: null or { CrashCount: 0 } })
        );
    }

    [Fact]
    public void ManyPoisonJobs_CostAboutOneCrashEach()
    {
        _world.Start(hosts: 1);
        Enumerable.Range(0, 10).ToList().ForEach(i => _world.Enqueue($"{i}"));
        int deaths = 0;

        for (_world.RunFor(5); _world.Claims("job/mail").Any(static claim => claim.State != Claim.Types.State.Failed); _world.RunFor(5))
        {
            Assert.InRange(++deaths, 1, 14);
            _world.Kill(_world.Machines[0]);
            _world.Start(_world.Machines[0]);
        }
    }

    [Fact]
    public void AfterTwoCrashes_ASuspectedPoisonJobWaitsUntilTheClusterCanLoseAManager()
    {
        _world.Start().Enqueue("a");
        _world.Until(() => _world.Mails.Count == 1);
        _world.Kill(LastHost);
        _world.Start(LastHost);
        _world.Until(() => _world.Mails.Count == 2);
        _world.RunFor(2);

        _world.Kill(LastHost);
        _world.RunFor(60);

        Assert.Equal(JobWaitReason.Quorum, _world.Find("a").WaitReason);
        _world.Start(LastHost);
        _world.Until(() => _world.Mails.Count == 3);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData("outage")]
    [InlineData("pause")]
    [InlineData("managers die")]
    public void LongJob_ContinuesThroughTwentySecondsWithoutALease_AndKeepsItsPlace(string kind)
    {
        _world.WithQueue(static queue => queue.Concurrency = 0).Start();
        _world.WithQueue(static queue => queue.Concurrency = 1).Start(hosts: 4).Enqueue("long");
        _world.WithQueue(static queue => queue.Concurrency = 0).Enqueue("next");
        _world.RunFor(12);

        for (int round = 0; round < 3; round++)
        {
            List<SimulatedMachine> killed = kind == "managers die" ? _world.Machines[..3] : [];
            killed.ForEach(host => _world.Kill(host));
            if (kind == "outage")
            {
                _world.Machines.ForEach(host => _world.Network.Isolate(host.Name));
            }
            else if (kind == "pause")
            {
                LastHost.Host.Pause(TimeSpan.FromSeconds(20));
            }

            _world.RunFor(20);
            Assert.True(_world.Mails[0].Attempt.IsHeld);
            _world.Network.Heal();
            killed.ForEach(host => _world.Start(host));
            _world.RunFor(60);
        }

        Assert.True(Assert.Single(_world.Mails) is { Stop.IsCancellationRequested: false, Attempt.IsHeld: true });
        Assert.Single(ClaimRecords.GetAllLeases(_world.State), lease => lease.NodeId == LastHost.Node.NodeId);
    }

    [Theory]
    [InlineData(45)]
    [InlineData(15)]
    public void LongJob_HostIsCutOff_StopsAfterTwoThirdsOfItsTerm_AndMovesAfterAllOfIt(int term)
    {
        _world.With(
            static _ => { },
            services => services.Configure<LeaseOptions>(leases => leases.LongJobDuration = TimeSpan.FromSeconds(term))
        );
        _world.Start().Enqueue("long");
        _world.RunFor(12);

        _world.Network.Isolate(LastHost.Name);
        double stopped = _world.Until(() => _world.Mails[0].Stop.IsCancellationRequested);
        double moved = stopped + _world.Until(() => _world.Mails.Count == 2);

        Assert.InRange(stopped, (term * 2 / 3) - 0.6, term * 2 / 3);
        Assert.InRange(moved, term - 0.6, term + 4);
    }

    [Fact]
    public void LongJob_HostReturnsAfterItHasStoppedTheJob_ItRunsAgainAtOnce_WithANewToken()
    {
        _world.Start().Enqueue("long");
        _world.RunFor(12);
        _world.Machines.ForEach(host => _world.Network.Isolate(host.Name));
        _world.RunFor(35);

        _world.Network.Heal();

        Assert.InRange(_world.Until(() => _world.Mails.Count == 2), 0, 10);
        Assert.True(_world.Mails[1].Attempt.FencingToken > _world.Mails[0].Attempt.FencingToken);
    }

    [Theory]
    [InlineData("lock")]
    [InlineData("enqueue")]
    public void LongJob_LosesItsLockOrItsCallInAnOutage_ThisIsNoFailure(string kind)
    {
        _world.OnMail = async run =>
        {
            await using IClusterLock held = await run.Caller.Locks.AcquireAsync("import");
            await Task.Delay(TimeSpan.FromSeconds(kind == "lock" ? 3_600 : 14), run.Host.Host.Time, kind == "lock" ? held.Lost : default);
            await run.Caller.Manager.FindAsync("mail:long");
        };
        _world.With(static job => job.Retry.MaxRetries = 0).Start().Enqueue("long");
        _world.RunFor(12);

        _world.Machines.ForEach(host => _world.Network.Isolate(host.Name));
        _world.RunFor(20);
        _world.Network.Heal();

        _world.Until(() => _world.Mails.Count == 2);
        Assert.Equal((1, 1), (_world.Mails[1].Attempt.Number, _world.Logged("during a cluster outage")));
    }

    [Theory]
    [InlineData("pause", 0)]
    [InlineData("pool", 0)]
    [InlineData("nothing", 1)]
    public void HandlersOwnTimeout_CountsOnlyIfTheProcessCouldRun(string kind, int failures)
    {
        // Hangfire#453: a job that threw its own TaskCanceledException was retried forever.
        _world.OnMail = static async run =>
        {
            await run.WorkAsync(5);
            throw new TaskCanceledException("the timeout of an HttpClient");
        };
        _world.Start(hosts: 1).Enqueue("a");
        _world.RunFor(1);

        if (kind == "pause")
        {
            LastHost.Host.Pause(TimeSpan.FromSeconds(6));
        }
        else if (kind == "pool")
        {
            LastHost.Host.Load.BlockPool(TimeSpan.FromSeconds(6));
        }

        _world.RunFor(7);
        Assert.Equal((JobState.Waiting, failures), (_world.Find("a").State, _world.Find("a").Failures));
    }

    [Fact]
    public void OldHostsCannotReadAJob_TheNewHostGetsIt_WithAllItsRetries()
    {
        _world.OnMail = static run => run.WorkAsync(1);
        _world.Application = static node => node.AddJob<OldMail, OldHandler>("mail", static job => job.Retry.MaxRetries = 0);
        _world.Start(hosts: 2);
        _world.WithQueue(static queue => queue.Concurrency = 1).Start(hosts: 3);

        Enumerable.Range(0, 30).ToList().ForEach(i => _world.Enqueue($"{i}", host: 2));

        _world.Until(() => _world.Mails.Count == 30);
        Assert.All(_world.Mails, static run => Assert.Equal(1, run.Attempt.Number));
    }

    [Fact]
    public void OldHosts_ThatLackAMember_LeaveNewJobsToTheNewHost()
    {
        _world.OnMail = static _ => Task.CompletedTask;
        _world.Application = static node => node.AddJob<EmptyMail, EmptyHandler>("mail");
        _world.Start(hosts: 2);
        _world.WithQueue(static queue => queue.Concurrency = 1).Start(hosts: 3);

        Enumerable.Range(0, 10).ToList().ForEach(i => _world.Enqueue($"{i}", host: 2));

        _world.Until(() => _world.Mails.Count == 10);
    }

    [Fact]
    public void NoHostCanReadAJob_ItUsesItsRetries_AndIsInTheLog()
    {
        _world.Application = static node => node.AddJob<OldMail, OldHandler>("mail", static job => job.Retry.MaxRetries = 3);
        _world.Start(hosts: 2);
        _world.WithQueue(static queue => queue.Concurrency = 0).Start(hosts: 3).Enqueue("new", host: 2);

        _world.RunFor(60);

        Assert.True(Stored is { State: Claim.Types.State.Failed, Failures: 4 }, $"{Stored}");
        Assert.Equal(1, _world.Logged("will not run again unless you retry it: JsonException: This version cannot read"));
    }

    [Fact]
    public void ManyProcessesCouldNotReadAJob_TheListOfThemStopsGrowing_AndItUsesItsRetries()
    {
        _world.Application = static node => node.AddJob<OldMail, OldHandler>("mail");
        _world.Start(hosts: 2);
        _world.WithQueue(static queue => queue.Concurrency = 0).Start(hosts: 3).Call(2, static c => c.Manager.PauseKindAsync("mail"));
        _world.Enqueue("new", host: 2);
        Claim claim = Stored;
        claim.Job.UnreadableBy.AddRange(Enumerable.Range(0, 64).Select(static i => $"process-{i}"));
        _world.Await(_world.Leader.Node.Manager!.Writer.SubmitAsync("test", tx => ClaimRecords.Write(tx, claim)));

        _world.Call(2, static c => c.Manager.ResumeKindAsync("mail"));
        _world.Until(() => Stored.Failures == 1);

        Assert.Equal(64, Stored.Job.UnreadableBy.Count);
    }

    private sealed record OldMail(int To);

    private sealed class OldHandler : IJobHandler<OldMail>
    {
        public Task HandleAsync(OldMail job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed record EmptyMail;

    private sealed class EmptyHandler : IJobHandler<EmptyMail>
    {
        public Task HandleAsync(EmptyMail job, JobAttempt attempt, CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Idle : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
