// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>Tests leases while whole processes are paused, as by the garbage collector, in simulated time.</summary>
public sealed class ProcessPauseTests
{
    private static readonly TimeSpan StopTime = LeaseTimes.Default.EndAfter - LeaseTimes.Default.StopAfter;

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData("leader")]
    [InlineData("follower")]
    [InlineData("worker")]
    [InlineData("managers")]
    [InlineData("all")]
    public void PauseOfUpToHalfALease_CostsNoLease(string who)
    {
        foreach (ulong seed in TestSeeds.Of(fast: 1, all: 20))
        {
            using ClaimWorld world = Start(seed);

            foreach (double seconds in new[] { 1, 1.5, 2, 2.5, 3 })
            {
                Pause(world, who, seconds);
                world.RunFor(2.13);

                Assert.True(world.Machines.All(static m => m.LostLeases == 0), $"seed {seed}, {seconds} s\n{world.History}");
            }

            Assert.All(world.Tenants, static run => Assert.False(run.Stop.IsCancellationRequested));
        }
    }

    // etcd#15247: a leader that had been stuck revoked leases although it could not have received their renewals.
    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData("leader", 1, 8)]
    [InlineData("leader", 1, 5.7)]
    [InlineData("all", 1, 8)]
    [InlineData("all", 3, 8)]
    [InlineData("managers", 3, 20)]
    public void HolderIsPausedWithTheLeader_ItsWorkStopsBeforeItStartsElsewhere(string who, int managers, double seconds)
    {
        foreach (ulong seed in TestSeeds.Of(fast: 1, all: 20))
        {
            using ClaimWorld world = Start(seed, managers);
            TenantRun[] before = [.. world.Tenants];

            Pause(world, who, seconds);
            world.Until(() => world.Tenants.Count >= 2 * before.Length);

            foreach (TenantRun next in world.Tenants.Except(before))
            {
                TenantRun previous = before.Single(run => run.Context.Key == next.Context.Key);
                Assert.True(previous.StoppedAt <= next.Started, $"seed {seed}: {next.Context.Key} ran twice\n{world.History}");
            }
        }
    }

    [Fact]
    public void LeaderIsPausedAgainAndAgain_TheWorkOfACrashedHostStillMoves()
    {
        using ClaimWorld world = Start(seed: 1, managers: 1);
        SimulatedMachine crashed = world.Machines[^1];
        string key = world.Tenants.First(run => run.Host == crashed).Context.Key;

        world.Kill(crashed, silently: true);
        for (int i = 0; i < 6; i++)
        {
            Pause(world, "leader", 2.5);
            world.RunFor(1);
        }

        Assert.Contains(world.Tenants, run => run.Context.Key == key && run.IsRunning);
    }

    [Theory]
    [InlineData("leader")]
    [InlineData("worker")]
    public void HolderIsPausedAloneBeyondItsLease_IsHeldIsFalseBeforeItsSuccessorStarts_AndItsTokenIsLower(string who)
    {
        using ClaimWorld world = Start(seed: 1);
        SimulatedMachine holder = Find(world, who)[0];
        TenantRun old = world.Tenants.First(run => run.Host == holder);
        holder.Host.Pause(TimeSpan.FromSeconds(12));

        world.Until(() => !old.Context.IsHeld);
        double margin = world.Until(() => world.Tenants.Count(run => run.Context.Key == old.Context.Key) == 2);
        world.Until(() => holder.Responds);

        Assert.True(margin >= StopTime.TotalSeconds);
        Assert.True(world.Tenants.Last(run => run.Context.Key == old.Context.Key).Context.FencingToken > old.Context.FencingToken);
        Assert.InRange(world.Until(() => old.Stop.IsCancellationRequested), 0, 0.1);
    }

    // Starts four hosts with a key each. A key needs almost all the time that it is allowed for stopping.
    private static ClaimWorld Start(ulong seed, int managers = 3)
    {
        var world = new ClaimWorld(seed) { Managers = managers };
        world.OnTenant = static async run =>
        {
            await Task.Delay(Timeout.InfiniteTimeSpan, run.Host.Host.Time, run.Stop)
                .ConfigureAwait(ConfigureAwaitOptions.ContinueOnCapturedContext | ConfigureAwaitOptions.SuppressThrowing);
            await Task.Delay(StopTime * 0.95, run.Host.Host.Time);
        };
        world.Start(hosts: 4).Call(0, static c => c.Keys.SetAsync(["a", "b", "c", "d"]));

        // Varies where in the renewal cycle the pause begins.
        world.RunFor(3 + (seed % 13 * 0.04));
        return world;
    }

    private static List<SimulatedMachine> Find(ClaimWorld world, string who) =>
        who switch
        {
            "leader" => [world.Leader],
            "follower" => [world.Machines.First(host => host != world.Leader)],
            "worker" => [world.Machines[^1]],
            "managers" => world.Machines[..world.Managers],
            _ => world.Machines,
        };

    private static void Pause(ClaimWorld world, string who, double seconds)
    {
        Find(world, who).ForEach(host => host.Host.Pause(TimeSpan.FromSeconds(seconds)));
        world.RunFor(seconds);
    }
}
