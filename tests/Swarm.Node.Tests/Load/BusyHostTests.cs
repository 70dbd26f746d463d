// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Hosting.Tests.Claims;
using Swarm.Jobs;

namespace Swarm.Hosting.Tests.Load;

/// <summary>Tests full hosts with an overloaded thread pool or disk, in simulated time.</summary>
public sealed class BusyHostTests : IDisposable
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    // orleans#3332, akka.net#4432: thread pool starvation made healthy members leave the cluster.
    [Fact]
    public void PoolsOfManagersAndWorkersAreBlocked_NoKeyRestarts()
    {
        Start(hosts: 5, keys: 50);
        ulong term = _world.Leader.Node.Manager!.Writer.LeadingTerm;

        _world.Machines.ForEach(static host => host.Host.Load.BlockPool(Minute));
        _world.RunFor(90);

        Assert.Equal((term, 50), (_world.Leader.Node.Manager!.Writer.LeadingTerm, _world.Tenants.Count));
        Assert.All(_world.Tenants, static run => Assert.True(run.Context.IsHeld && !run.Stop.IsCancellationRequested));
    }

    // A worker without application features has no link, so its heartbeats could be waiting in the manager's thread pool.
    [Theory]
    [InlineData(0, 5, 20)]
    [InlineData(60, 65, 80)]
    [InlineData(600, 120, 150)]
    public void ManagersPoolIsBlocked_ASilentWorkerIsMarkedDownOnlyAfterward(int blocked, int earliest, int latest)
    {
        using var world = Sandboxes.SandboxWorld.Create();
        string worker = world.Worker.Node.Status.NodeId;
        world.FindLeader()!.Host.Load.BlockPool(TimeSpan.FromSeconds(blocked));
        world.CutPower(world.Worker);

        int seconds = 0;
        while (seconds <= latest && world.State.Get<Api.Objects.Node>(worker)!.Status.State != Api.NodeStatus.Types.State.Down)
        {
            world.RunFor(1);
            seconds++;
        }

        Assert.InRange(seconds, earliest, latest);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void PoolsAreBlockedThreeTimes_NoRunningJobIsCanceled(int hosts)
    {
        _world.OnMail = static run => run.WorkAsync(3_600);
        Start(hosts, keys: 0);
        _world.Enqueue("long");
        _world.Until(() => _world.Mails.Count == 1);

        // The last duration exceeds the lease of a long-running job.
        foreach (int seconds in new[] { 10, 30, 90 })
        {
            _world.Machines.ForEach(host => host.Host.Load.BlockPool(TimeSpan.FromSeconds(seconds)));
            _world.RunFor(seconds + 3);
        }

        Assert.True(Assert.Single(_world.Mails) is { Stop.IsCancellationRequested: false, Attempt.IsHeld: true });
        Assert.Equal(JobState.Running, _world.Find("long").State);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void HandlersBlockThePool_EachJobStartsOnce_AndAJobOfAnotherQueueContinues(int hosts)
    {
        const int Count = 40;
        _world.Application = static node =>
            node.AddJobQueue("mail", static queue => queue.Concurrency = Count / 2)
                .AddJob<Mail, MailHandler>(static job => job.Queue = "mail")
                .AddJob<Parcel, ParcelHandler>();
        _world.OnMail = static run => run.To == "bystander" ? run.WorkAsync(3_600) : BlockAsync(run);
        _world.Start(hosts).Call(0, static c => c.Jobs.EnqueueAsync(new Parcel("bystander")));
        _world.Until(() => _world.Mails.Count == 1);

        _world.Call(0, static c =>
            Task.WhenAll(Enumerable.Range(0, Count).Select(n => c.Jobs.EnqueueAsync(new Mail($"{n}"), new() { UniqueKey = $"{n}" })))
        );
        _world.Until(() => _world.Mails.DistinctBy(static run => run.To).Count() == Count + 1);
        _world.RunFor(120);

        Assert.Equal(Count + 1, _world.Mails.Count);
        Assert.DoesNotContain(_world.Mails, static run => run.Stop.IsCancellationRequested);
        Assert.Equal(Count, _world.Call(0, static c => c.Mails.ListAsync(new() { State = JobState.Succeeded })).Count);

        // With two threads, each handler that sleeps for 10 s ties up the whole pool for 5 s.
        static async Task BlockAsync(MailRun run)
        {
            await run.WorkAsync(0.05);
            run.Host.Host.Load.BlockPool(TimeSpan.FromSeconds(5));
            await run.HangAsync(10);
            run.Stop.ThrowIfCancellationRequested();
        }
    }

    [Fact]
    public void LeaderIsKilledWhileAllPoolsAreBlocked_TheNextLeaderReportsItAsMissingAtOnce()
    {
        Start(hosts: 3, keys: 0);
        SimulatedMachine former = _world.Leader;
        _world.Machines.ForEach(static host => host.Host.Load.BlockPool(Minute));

        _world.Kill(former);
        _world.Until(() =>
            _world.Machines.Exists(host =>
                !host.IsOff
                && host.Node.Manager!.ManagerStatuses.Members.Any(member => member.IsLeader && member.NodeId == host.Node.NodeId)
            )
        );

        Assert.Equal([former.Endpoint], _world.Leader.Node.Status.MissingManagers);
    }

    [Fact]
    public void HostIsNotWell_TakesNoNewWork_UntilItIsWellAgain()
    {
        Start(hosts: 3, keys: 0);
        SimulatedMachine busy = _world.Machines[2];
        busy.Host.Load.PoolDelay = TimeSpan.FromSeconds(2);
        _world.RunFor(10);

        SetKeys(30);
        _world.Call(0, static c => Task.WhenAll(Enumerable.Range(0, 30).Select(n => c.Jobs.EnqueueAsync(new Mail($"{n}")))));
        _world.RunFor(20);

        Assert.Equal((30, 30), (_world.Tenants.Count(run => run.Host != busy), _world.Mails.Count(run => run.Host != busy)));
        busy.Host.Load.Reset();
        _world.Until(() => _world.Tenants.Count(run => run.Host == busy) == 10);
    }

    [Fact]
    public void NoHostIsWell_AllTakeWork()
    {
        Start(hosts: 3, keys: 0);
        _world.Machines.ForEach(static host => host.Host.Load.PoolDelay = TimeSpan.FromSeconds(2));
        _world.RunFor(10);

        SetKeys(30);

        Assert.Equal(3, _world.Tenants.DistinctBy(static run => run.Host).Count());
    }

    [Fact]
    public void HostIsPaused_ItsWorkSeesByTheClockThatItHoldsNothing_BeforeAnyTimerHasRun()
    {
        _world.OnMail = static run => run.WorkAsync(1_000);
        Start(hosts: 4, keys: 4);
        SimulatedMachine worker = _world.Machines[3];
        IClusterLock held = _world.Call(3, static c => c.Locks.AcquireAsync("import"));
        _world.Call(0, static c => Task.WhenAll(Enumerable.Range(0, 4).Select(n => c.Jobs.EnqueueAsync(new Mail($"{n}")))));
        _world.Until(() => _world.Mails.Count == 4);
        TenantRun key = _world.Tenants.Single(run => run.Host == worker);
        MailRun job = _world.Mails.First(run => run.Host == worker);
        Assert.Equal((true, true, true), (key.Context.IsHeld, job.Attempt.IsHeld, held.IsHeld));

        worker.Host.Pause(Minute);
        _world.Until(() => _world.Tenants.Count == 5);

        Assert.False(key.Stop.IsCancellationRequested);
        Assert.Equal((false, false, false), (key.Context.IsHeld, job.Attempt.IsHeld, held.IsHeld));
    }

    [Fact]
    public void HostWithABlockedPoolMustStop_ItsKeysAndLocksMove()
    {
        Start(hosts: 4, keys: 8);
        SimulatedMachine worker = _world.Machines[3];
        IClusterLock held = _world.Call(3, static c => c.Locks.AcquireAsync("import"));
        worker.Host.Load.BlockPool(2 * Minute);
        _world.RunFor(1);

        worker.Host.CreateDedicated("signal").Post(worker.Program.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication);

        Assert.InRange(_world.Until(() => _world.Tenants.Count == 10), 5, 12);
        Assert.True(held.Lost.IsCancellationRequested);
    }

    [Fact]
    public void CallbackOfATokenThrows_IsLogged_AndTheKeyStops()
    {
        Start(hosts: 1, keys: 1);
        _world.Tenants[0].Stop.Register(static () => throw new InvalidOperationException());

        _world.Call(0, static c => c.Keys.RemoveAsync("0"));

        _world.Until(() => !_world.Tenants[0].IsRunning);
        Assert.Single(_world.Log, static line => line.Contains("a cancellation callback for", StringComparison.Ordinal));
    }

    [Fact]
    public void ListenerOfMetricsThrows_TheJobRunsOnce()
    {
        int thread = Environment.CurrentManagedThreadId;
        using var listener = new MeterListener
        {
            InstrumentPublished = static (instrument, l) =>
            {
                if (instrument.Name.StartsWith("messaging.", StringComparison.Ordinal))
                {
                    l.EnableMeasurementEvents(instrument);
                }
            },
        };
        listener.SetMeasurementEventCallback<long>((_, _, _, _) => Assert.NotEqual(thread, Environment.CurrentManagedThreadId));
        Start(hosts: 1, keys: 0);
        listener.Start();

        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail("a")));
        _world.RunFor(60);

        Assert.Single(_world.Mails);
        Assert.Contains(_world.Log, static line => line.Contains("a metrics or activity listener", StringComparison.Ordinal));
    }

    // etcd#15247: a leader with a stalled disk stayed leader, and all leases were revoked.
    [Fact]
    public void DiskOfTheLeaderStalls_AnotherManagerLeads_AndNoKeyOfOtherHostsRestarts()
    {
        Start(hosts: 3, keys: 30);
        SimulatedMachine leader = _world.Leader;

        leader.Host.Load.DiskDelay = 10 * Minute;
        _world.Call(1, static c => c.Jobs.EnqueueAsync(new Mail("a"), new EnqueueOptions { UniqueKey = "a" }));
        _world.Until(() => _world.Mails.Count == 1);
        _world.RunFor(60);

        Assert.NotSame(leader, _world.Leader);
        Assert.All(_world.Tenants.Where(run => run.Host != leader), static run => Assert.True(run.IsRunning));
    }

    // etcd#3068: if every write takes longer than the election timeout, no election ever completes.
    [Fact]
    public void LeaderIsKilledWhileAllDisksAreSlow_TheOthersElectOne_AndJobsRun()
    {
        Start(hosts: 3, keys: 0);
        _world.Machines.ForEach(static host => host.Host.Load.DiskDelay = TimeSpan.FromSeconds(3));
        _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail("a")));
        _world.Until(() => _world.Mails.Count == 1);

        _world.Kill(_world.Machines[0]);
        _world.Until(() => _world.Leader.Node.Manager!.Writer.LeadingTerm > 0);
        _world.Call(1, static c => c.Jobs.EnqueueAsync(new Mail("b")));

        _world.Until(() => _world.Mails.Exists(static run => run.To == "b"));
    }

    private void Start(int hosts, int keys)
    {
        _world.Start(hosts);
        _world.RunFor(10);
        SetKeys(keys);
    }

    private void SetKeys(int count)
    {
        _world.Call(0, c => c.Keys.SetAsync(Enumerable.Range(0, count).Select(static number => $"{number}")));
        _world.Until(() => _world.Tenants.Count == count);
    }
}
