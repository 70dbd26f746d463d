// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Objects;
using Swarm.Hosting;
using NodeRole = Swarm.Api.NodeRole;

namespace Swarm.Jobs.Tests;

/// <summary>Tests that an idle single host stops its timers, and resumes them when it gets work or company.</summary>
public sealed class SleepingHostTests : IDisposable
{
    private readonly ClaimWorld _world = new();

    private SimulatedMachine First => _world.Machines[0];

    public void Dispose() => _world.Dispose();

    [Fact]
    public void IdleHour_WithAKeyAndTheBroadcast_FiresFewTimers()
    {
        _world.Application += static node => node.AddBroadcast();
        _world.Start(hosts: 1).Call(0, static c => c.Keys.AddAsync("key"));

        Assert.InRange(CountTimers(minutes: 1), 0, 60);
        AssertSleeps();
        Assert.True(Assert.Single(_world.Tenants).Context.IsHeld);
    }

    [Fact]
    public void Job_AfterSleep_StartsAtOnce_AndTheSleepIsNotAPause()
    {
        _world.Start(hosts: 1).RunFor(3_600);
        DateTimeOffset enqueued = _world.Loop.Now;

        _world.Enqueue("a");
        _world.RunFor(60);

        Assert.InRange((Assert.Single(_world.Mails).Started - enqueued).TotalSeconds, 0, 0.1);
        Assert.Null(First.Node.Lifecycle.Load.Refresh().LastPauseTimestamp);
        AssertSleeps();
    }

    [Theory]
    [InlineData(0, 2)]
    [InlineData(1_800, 2)]
    [InlineData(3_000, 32)]
    public void DelayedJobAndSchedule_FireOnTime_EvenAfterASuspend(int suspendedSeconds, int toleranceSeconds)
    {
        _world.Start(hosts: 1).Enqueue("delayed", new EnqueueOptions { RunAt = _world.Loop.Now.AddHours(1) });
        _world.Call(0, static c => c.Schedules.SetAsync("hourly", "0 * * * *", new Mail("scheduled")));
        _world.RunFor(590);

        First.ClockOffset = TimeSpan.FromSeconds(suspendedSeconds);
        _world.RunFor(3_000 - suspendedSeconds);
        Assert.Empty(_world.Mails);
        _world.RunFor(10 + toleranceSeconds);

        Assert.Equal((1, 1, 0), (_world.Starts("delayed"), _world.Starts("scheduled"), First.LostLeases));
    }

    [Fact]
    public void BlockedThreadPool_WhileAsleep_IsNoticedOnceHealthIsPolled()
    {
        _world.Start(hosts: 1).RunFor(600);
        First.Host.Load.BlockPool(TimeSpan.FromMinutes(1));

        _ = First.Health;
        _world.RunFor(10);

        Assert.NotEmpty(First.Node.Status.LoadProblem);
    }

    [Fact]
    public void SecondNode_JoinsAndLeaves_TheKeyIsHeldThroughout_AndTheHostSleepsAgain()
    {
        TenantRun key = SleepWithAKey();
        var worker = new SimulatedMachine("host-2", 2);
        _world.Start(worker, ClaimWorld.Join(First.Node, First.Endpoint, NodeRole.Worker));
        _world.Machines.Add(worker);

        Assert.False(_world.Loop.RunUntil(() => !key.Context.IsHeld, TimeSpan.FromMinutes(1)));

        string id = worker.Node.NodeId;
        _world.Stop(worker);
        _world.Call(0, c => c.Node.Client.Nodes.RemoveAsync(id, force: true));
        _world.RunFor(600);
        AssertSleeps();
    }

    [Fact]
    public void Pause_RightAfterAdmittingASecondNode_ExpiresTheLease()
    {
        TenantRun key = SleepWithAKey();
        _world.AddHost(waits: false);
        _world.Until(() => _world.State.Count<Node>() == 2);

        First.Host.Pause(TimeSpan.FromSeconds(5));
        Assert.True(key.Context.IsHeld);
        _world.RunFor(4);

        Assert.False(_world.Loop.RunUntil(() => key.Context.IsHeld, TimeSpan.FromSeconds(20)));
        Assert.Equal(1, First.LostLeases);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(30, true)]
    [InlineData(30, false)]
    [InlineData(0, false)]
    public void HostThatRanAlone_RestartsWithPeers_GrowsToThreeAndLosesNothing(int headStartSeconds, bool usesLateDns)
    {
        _world.Machines.AddRange(Enumerable.Range(1, 3).Select(static number => new SimulatedMachine($"host-{number}", number)));

        // The first address would create a new cluster, so the state belongs on another one.
        SimulatedMachine original = _world.Machines[2];

        // Without a listen address, a real host picks a loopback port and saves it. The simulated transport cannot pick one.
        original.Directory.Identity.SavePort(50_123);
        _world.Start(original, static options => options.Addresses.Listen = "127.0.0.1:50123");
        _world.Await(original.Started);
        string cluster = _world.State.All<Cluster>().Single().Id;
        string[] jobs = ["a", "b", "c"];
        Array.ForEach(jobs, job => _world.Enqueue(job, new EnqueueOptions { Delay = TimeSpan.FromMinutes(5) }));
        _world.RunFor(30);
        _world.Stop(original);

        _world.Start(_world.Machines[0], UsePeers);
        _world.Start(_world.Machines[1], UsePeers);
        _world.RunFor(headStartSeconds);
        Assert.Null(_world.FindLeader());
        _world.Start(original, UsePeers);
        _world.RunFor(5);
        _world.Dns["app"] = [.. _world.Machines.Select(static machine => machine.Address)];
        _world.Until(() => _world.Machines.TrueForAll(HasThreeVoters));
        _world.Kill(original);
        Assert.Empty(_world.Mails);

        _world.Until(() => _world.Mails.Count == jobs.Length);
        Assert.All(jobs, job => Assert.Equal(1, _world.Starts(job)));
        Assert.Equal(cluster, _world.State.All<Cluster>().Single().Id);

        void UsePeers(SwarmNodeOptions options)
        {
            string[] peers = usesLateDns ? ["app"] : ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
            options.Addresses = new();
            options.Peers = peers;
            options.Secret = "0123456789abcdef0123456789abcdef";
        }

        static bool HasThreeVoters(SimulatedMachine machine) =>
            machine.Node.Manager?.ManagerStatuses.Members.Count(static member => !member.IsLearner) == 3;
    }

    private TenantRun SleepWithAKey()
    {
        _world.Start(hosts: 1).Call(0, static c => c.Keys.AddAsync("key"));
        _world.RunFor(600);
        return Assert.Single(_world.Tenants);
    }

    private void AssertSleeps()
    {
        Assert.InRange(CountTimers(minutes: 60), 0, 6 * 60);
        Assert.Equal(0, First.LostLeases);
        Assert.Equal(0, First.Node.Context.State.SessionsLost);
    }

    private long CountTimers(int minutes)
    {
        long before = _world.Loop.FiredTimers;
        _world.RunFor(TimeSpan.FromMinutes(minutes));
        return _world.Loop.FiredTimers - before;
    }
}
