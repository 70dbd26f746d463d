// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Manager;
using Swarm.Raft;

namespace Swarm.Jobs.Tests;

/// <summary>Tests that a half-broken host or network does not stall the healthy hosts.</summary>
public sealed class GrayFailureTests
{
    private const int Worker = 3;
    private static readonly TimeSpan Lease = FailoverBudget.LeaseDuration;

    public static MatrixTheoryData<GrayFault, string> Faults => new(Enum.GetValues<GrayFault>(), ["leader", "follower", "worker"]);

    [Theory]
    [Level(TestLevel.Long)]
    [MemberData(nameof(Faults))]
    public void HealthyHosts_KeepTheirLeases_AndJobsWaitAtMostTwoLeases(GrayFault fault, string role)
    {
        foreach (ulong seed in TestSeeds.Of(fast: 1, all: 5))
        {
            using ClaimWorld world = Start(seed, roundTripMs: 2);
            SimulatedMachine victim = Find(world, role);
            SimulatedMachine[] healthy = world.Inject(fault, victim, Find(world, role == "leader" ? "follower" : "leader"));

            TimeSpan[] delays = RunJobs(world, healthy, seconds: 24, bytes: 2_000);

            Check(world, healthy.All(static host => host.LostLeases == 0), "a healthy host lost its lease");
            Check(world, delays.Max() <= 2 * Lease, $"a job took {delays.Max()}");
            Check(world, delays.TakeLast(20).Max() < Lease / 6, "jobs are still being delayed");
            foreach (SimulatedMachine host in healthy)
            {
                Check(world, world.Logged($"Node {host.Name} is DOWN") == 0, $"{host.Name} was marked DOWN");
                Check(world, host.Health.Status != HealthStatus.Unhealthy, $"{host.Name}: {host.Health.Description}");
            }

            world.StopFaults();
            Check(world, world.Until(() => world.Machines.All(static m => m.Health.Status == HealthStatus.Healthy)) < 20, "slow recovery");
        }
    }

    [Theory]
    [Level(TestLevel.Long)]
    [InlineData(GrayFault.Isolated)]
    [InlineData(GrayFault.CutFromManagers)]
    [InlineData(GrayFault.ReceivesNothing)]
    [InlineData(GrayFault.ForgetAll)]
    public void LeaderFails_At100MsRoundTrip_NoHealthyHostLosesItsLease(GrayFault fault)
    {
        int splitVotes = 0;
        ulong[] seeds = TestSeeds.Of(fast: 12, all: 100);
        Array.ForEach(seeds, Run);

        // A split vote is the slowest case. Which seeds have one changes with any code that draws random numbers.
        bool needsSplitVote = fault != GrayFault.ForgetAll && seeds.Length >= 12;
        for (ulong seed = 1000; needsSplitVote && splitVotes == 0 && seed < 1100; seed++)
        {
            Run(seed);
        }

        Assert.True(splitVotes > 0 || !needsSplitVote, "no vote was split");

        void Run(ulong seed)
        {
            using ClaimWorld world = Start(seed, roundTripMs: 100);
            ulong term = world.Leader.Node.Lifecycle.Consensus!.Node.Term;
            SimulatedMachine[] healthy = world.Inject(fault, world.Leader, world.Leader);

            world.RunFor(8);

            splitVotes += world.Leader.Node.Lifecycle.Consensus!.Node.Term > term + 1 ? 1 : 0;
            Check(world, healthy.All(static host => host.LostLeases == 0), "a healthy host lost its lease");
        }
    }

    [Fact]
    public void ConnectionsAreForgottenAgainAndAgain_NoLeaseIsLost()
    {
        using ClaimWorld world = Start(seed: 1, roundTripMs: 2);

        for (int i = 0; i < 10; i++)
        {
            world.Inject(GrayFault.ForgetAll, world.Leader, world.Leader);
            world.RunFor(2.4);
        }

        Check(world, world.Machines.All(static host => host.LostLeases == 0), "a host lost its lease");
    }

    [Fact]
    public void WorstCaseFailover_At100MsRoundTrip_FitsWithinTheLease()
    {
        TimeSpan trip = TimeSpan.FromMilliseconds(100);
        TimeSpan tick = FailoverBudget.Tick;
        TimeSpan electionTimeout = new RaftOptions().ElectionTicks * tick;
        TimeSpan connect = 3 * trip;

        // From a worker through a follower to the leader, which asks its quorum.
        TimeSpan renewal = 3 * trip;

        // FastElectionTests pins the longest timeout and the retry delay. Each round is a pre-vote and a vote.
        TimeSpan lastRenewalAge = LeaseTimes.Default.RenewInterval + tick + renewal;
        TimeSpan detection = (trip / 2) + (1.5 * electionTimeout);
        TimeSpan election = (2 * trip) + (3 * tick) + (2 * trip);

        // Dead connections are replaced, and a hedged renewal reaches a live manager, while the election timer is still running.
        Assert.True(
            ((FailoverBudget.ProbeAfterTicks + 1) * tick) + FailoverBudget.RedialAfter(electionTimeout) + connect + trip <= electionTimeout
        );
        Assert.True(LeaseTimes.Default.RenewInterval + LeaseTimes.Default.HedgeDelay + connect < detection + election);
        Assert.True(lastRenewalAge + detection + election + connect + renewal < LeaseTimes.Default.StopAfter);
    }

    [Fact]
    public void OnlyMessagesLargerThanThePaddingAreLost_TheHostGivesUpItsWork_AndBacksOffLongerEachTime()
    {
        using ClaimWorld world = Start(seed: 1, roundTripMs: 2);
        SimulatedMachine sick = world.Machines[Worker];
        SimulatedMachine[] healthy = world.Inject(GrayFault.MtuInbound, sick, sick, maxBytes: 16_000);

        TimeSpan[] delays = RunJobs(world, healthy, seconds: 70, bytes: 20_000);

        Check(world, delays.Max() <= 2 * Lease, $"a job took {delays.Max()}");
        Check(world, sick.LostLeases == 3, $"it lost {sick.LostLeases} leases");
        Assert.Contains("its assignments did not arrive through 10.0.0.", sick.Health.Description, StringComparison.Ordinal);
        Assert.Contains(ClaimRecords.GetAllLeases(world.State), lease => lease.NodeId == sick.Node.NodeId && lease.IsStarting);
        world.Enqueue("calls still work", host: Worker);
        world.StopFaults();
        world.Until(() => sick.Health.Status == HealthStatus.Healthy);
    }

    [Theory]
    [InlineData(GrayFault.MtuInbound)]
    [InlineData(GrayFault.MtuOutbound)]
    public void LongJobOnASickHost_MovesWithinTwoLongLeases_AndHealthNamesThePath(GrayFault fault)
    {
        using ClaimWorld world = Start(seed: 1, roundTripMs: 2);
        SimulatedMachine sick = world.Machines[Worker];
        world.OnMail = static run => run.WorkAsync(600);
        world.Machines.ForEach(host => world.Enqueue(host.Name));
        world.RunFor(15);
        string job = world.Mails.Single(run => run.Host == sick).To;

        world.Inject(fault, sick, sick);
        world.ResetConnections(sick);

        Assert.InRange(world.Until(() => world.Starts(job) == 2), 40, 90);
        Assert.NotSame(sick, world.Mails[^1].Host);
        Assert.Matches($"has no lease.*No response through .*{world.Leader.Endpoint}.*MTU", sick.Health.Description);
    }

    [Theory]
    [InlineData(GrayFault.PartialPartition, true)]
    [InlineData(GrayFault.OneWayFirewall, true)]
    [InlineData(GrayFault.OneWayFirewall, false)]
    public void FollowerIsCutOffFromTheLeader_ItsCallsAndWatchesTakeADetour_AndHealthNamesThePath(GrayFault fault, bool isOutbound)
    {
        using ClaimWorld world = Start(seed: 1, roundTripMs: 2);
        SimulatedMachine follower = Find(world, "follower");
        int index = world.Machines.IndexOf(follower);
        Task<bool> watch = world.Begin(index, static async c =>
        {
            await using var changes = c.Node.Client.Configs.WatchAsync().GetAsyncEnumerator();
            return await changes.MoveNextAsync();
        });
        world.RunFor(1);
        world.Inject(fault, isOutbound ? follower : world.Leader, isOutbound ? world.Leader : follower);
        world.RunFor(12);

        world.Call(index, static c => c.Node.Client.Configs.ShareAsync("flags", "{}"));

        Assert.True(world.Await(watch));
        Assert.True(follower.Node.Status.IsReady);
        Assert.Equal(HealthStatus.Degraded, follower.Health.Status);
        Assert.Contains($"the leader at {world.Leader.Endpoint}", follower.Health.Description, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(22, 1)]
    [InlineData(60, 2)]
    public void HostStopsDuringAnOutage_ItReportsFinishedJobsUntilItsShutdownTimeout(int outageSeconds, int starts)
    {
        using ClaimWorld world = Start(seed: 1, roundTripMs: 2);
        SimulatedMachine host = Find(world, "follower");
        world.OnMail = static run => run.WorkAsync(2);
        world.Machines.ForEach(machine => world.Enqueue(machine.Name));
        world.RunFor(0.5);
        string job = world.Mails.Single(run => run.Host == host).To;
        world.Machines.ForEach(world.Isolate);

        Task stop = world.BeginStop(host);
        world.RunFor(Math.Min(outageSeconds, 30));
        Check(world, stop.IsCompleted == outageSeconds > 30, "the host must use its shutdown timeout, and no more");
        world.StopFaults();
        world.Await(stop);
        world.RunFor(40);

        Check(world, world.Starts(job) == starts, $"the job started {world.Starts(job)} times");
        Assert.Equal(starts - 1, world.Logged("so they may run again"));
    }

    private static ClaimWorld Start(ulong seed, int roundTripMs)
    {
        ClaimWorld world = new ClaimWorld(seed).Start(hosts: 5);
        world.Network.Options.MaxDelay = TimeSpan.FromMilliseconds(roundTripMs * 0.55);
        world.Network.Options.MinDelay = TimeSpan.FromMilliseconds(roundTripMs * 0.45);

        // Lets the heartbeat estimate settle, and varies where in the renewal cycle the fault strikes.
        world.RunFor(3 + (seed % 13 * 0.04));
        return world;
    }

    private static SimulatedMachine Find(ClaimWorld world, string role) =>
        role switch
        {
            "leader" => world.Leader,
            "follower" => world.Machines.First(host => host != world.Leader),
            _ => world.Machines[Worker],
        };

    /// <summary>Runs two jobs a second with large arguments and results.</summary>
    /// <returns>For each job, the time from the call until its caller had the result.</returns>
    private static TimeSpan[] RunJobs(ClaimWorld world, SimulatedMachine[] callers, int seconds, int bytes)
    {
        world.OnMail = static run => run.ReturnAsync(run.To[..2_000]);
        var jobs = new List<Task<TimeSpan>>();
        for (int i = 0; i < 2 * seconds; i++)
        {
            jobs.Add(world.Begin(world.Machines.IndexOf(callers[i % callers.Length]), RunAsync));
            world.RunFor(0.5);
        }

        world.Until(() => jobs.TrueForAll(static job => job.IsCompleted));
        Check(world, jobs.TrueForAll(static job => job.IsCompletedSuccessfully), $"{jobs.Find(static job => job.IsFaulted)?.Exception}");
        return [.. jobs.Select(world.Await)];

        async Task<TimeSpan> RunAsync(Caller caller)
        {
            DateTimeOffset start = world.Loop.Now;
            await caller.Jobs.EnqueueAndWaitAsync(new Mail(new string('x', bytes)));
            return world.Loop.Now - start;
        }
    }

    private static void Check(ClaimWorld world, bool holds, string problem) =>
        Assert.True(holds, $"seed {world.Loop.Seed}: {problem}\n{string.Join('\n', world.Log.TakeLast(30))}");
}
