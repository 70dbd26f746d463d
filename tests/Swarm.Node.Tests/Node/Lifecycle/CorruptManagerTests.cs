// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Tests.Claims;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Raft.Storage;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>
/// Tests managers with corrupt files or state, in simulated time. As with <c>swarmd</c>, managers are not selected automatically.
/// </summary>
public sealed class CorruptManagerTests : IDisposable
{
    private const string Log = "/state/raft";

    private readonly ClaimWorld _world = new();

    public void Dispose() => _world.Dispose();

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData("last segment", FileCorruption.Truncated)]
    [InlineData("last segment", FileCorruption.Deleted)]
    [InlineData("last segment", FileCorruption.OlderVersion)]
    [InlineData("/state/manager-keys", FileCorruption.FlippedBit)]
    [InlineData("/state/manager-keys", FileCorruption.Deleted)]
    public void OneIsBehind_OneIsOff_OneIsCorrupt_TheClusterWaitsAndSaysWhy_AndThenHealsWithAllRequests(string file, FileCorruption damage)
    {
        (SimulatedMachine intact, SimulatedMachine damaged, SimulatedMachine behind) = StoreOnTwo(out SimulatedDisk earlier);
        _world.Stop(damaged);
        _world.Kill(intact);
        damaged.Directory.Disk.Corrupt(file.StartsWith('/') ? file : LastSegment(damaged), damage, earlier);

        _world.Start(damaged);
        _world.Start(behind);
        _world.RunFor(30);
        Assert.False(behind.Node.Status.HasLeader);
        Assert.Contains("this manager's log was corrupt", damaged.Health.Description, StringComparison.Ordinal);
        Assert.Contains("The log of host-2 (10.0.0.2:4242) is corrupt", behind.Health.Description, StringComparison.Ordinal);

        _world.Start(intact);
        UntilHealthy();
        _world.Kill(intact);
        _world.RunFor(10);
        Assert.Equal(20, _world.Call(1, static c => c.Mails.ListAsync(new() { State = JobState.Waiting })).Count);
        Assert.Equal((1, 1), (_world.Logged("The old files are in"), _world.Logged("log has been repaired, and it can vote again")));
    }

    [Fact]
    public void Repair_OfAFollower_CostsNoLeaseOfAnotherHost()
    {
        _world.Start().Call(0, static c => c.Locks.AcquireAsync("import"));
        SimulatedMachine damaged = _world.Machines[2];
        _world.Kill(damaged);
        damaged.Directory.Disk.Delete(LastSegment(damaged));

        _world.Start(damaged);
        double seconds = _world.Until(() => damaged.Node.Manager is not null);

        Assert.InRange(seconds, 0, 2);
        Assert.Equal((_world.Machines[0], 0), (_world.Leader, _world.Machines.Sum(static host => host.LostLeases)));
    }

    [Theory]
    [InlineData(FileCorruption.FlippedBit)]
    [InlineData(FileCorruption.Truncated)]
    [InlineData(FileCorruption.Deleted)]
    public void ListOfMembers_IsCorrupt_TheManagerTakesItFromItsLog(FileCorruption damage)
    {
        SimulatedMachine damaged = _world.Start().Machines[2];
        _world.Kill(damaged);
        damaged.Directory.Disk.Corrupt("/state/raft-members", damage, damaged.Directory.Disk);

        _world.Start(damaged);
        UntilHealthy();

        Assert.Equal(_world.Leader.Node.Lifecycle.Consensus!.Members.All, damaged.Node.Lifecycle.Consensus!.Members.All);
        Assert.Equal(0, _world.Logged("The old files are in"));
    }

    [Fact]
    public void OnlyManager_HasLostTheEndOfItsLog_DoesNotStart_UntilItIsForced()
    {
        SimulatedMachine host = _world.Start(hosts: 1).Machines[0];
        _world.Kill(host);
        host.Directory.Disk.Open(LastSegment(host), writable: true).SetLength(4096);

        _world.Start(host);
        Exception? error = Record.Exception(() => _world.Await(host.Started));
        _world.Kill(host);
        _world.Start(host, static options => options.Recovery.ForceNewCluster = true);

        Assert.Contains("start once with --force-new-cluster", error?.Message, StringComparison.Ordinal);
        UntilHealthy();
        Assert.Equal(1, _world.Logged("All writes from that point on were lost"));
        Assert.NotEmpty(host.Directory.Disk.List("/state/old-logs/1/raft"));
    }

    [Theory]
    [InlineData(FileCorruption.FlippedBit)]
    [InlineData(FileCorruption.Deleted)]
    public void SnapshotOfTheLeader_IsCorrupt_TheLeaderWritesItAgainForAManagerThatNeedsIt(FileCorruption damage)
    {
        (SimulatedMachine leader, _, SimulatedMachine behind) = StoreOnTwo(out _);
        leader.Node.Lifecycle.Consensus!.Node.SetSnapshotLimits(entries: 10_000, keepEntries: 0);
        leader.Node.Lifecycle.Consensus.Node.TakeSnapshot();
        _world.RunFor(1);
        SimulatedDisk disk = leader.Directory.Disk;
        disk.Corrupt($"{Log}/{disk.List(Log).Single(static name => name.EndsWith(".snap", StringComparison.Ordinal))}", damage, disk);

        _world.Start(behind);

        Assert.InRange(_world.Until(() => behind.Health.Status == HealthStatus.Healthy), 0, 30);
    }

    [Fact]
    public void LeaderHasShownALoss_TheProcessEndsBeforeTheRepair_TheManagerStillDoesNotVote()
    {
        (SimulatedMachine intact, SimulatedMachine damaged, SimulatedMachine behind) = StoreOnTwo(out SimulatedDisk earlier);
        _world.Kill(damaged);
        damaged.Directory = damaged.Directory with { Disk = earlier };
        _world.Start(damaged);
        _world.Until(() => earlier.Exists("/state/raft-problem"));
        _world.Kill(damaged);
        _world.Kill(intact);

        _world.Start(damaged);
        _world.Start(behind);
        _world.RunFor(30);

        Assert.False(behind.Node.Status.HasLeader);
    }

    [Fact]
    public void RecoveryOnTheManagerThatWasBehind_AReturningManagerKeepsItsNewerLog_AndSaysSo()
    {
        (SimulatedMachine intact, SimulatedMachine other, SimulatedMachine behind) = StoreOnTwo(out _);
        _world.Kill(intact);
        _world.Kill(other);
        _world.Start(behind, static options => options.Recovery.ForceNewCluster = true);
        _world.RunFor(10);

        _world.Start(intact);
        _world.Until(() => _world.Logged("is keeping its log in") == 1);
        _world.RunFor(5);

        var old = new ManagerStateDirectory("/state/old-logs/1", intact.Directory.Disk);
        using ManagerKeys keys = old.OpenKeys(unlockKey: null);
        Assert.InRange(old.ReadStore(keys).ResourcesByKind(ClaimRecords.ClaimKind).Count(), 19, 20);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DemotedManager_KeepsNoCopyOfItsLog_AlsoIfItWasOff(bool isOff)
    {
        SimulatedMachine demoted = _world.Start().Machines[2];
        SwarmNode node = demoted.Node;
        if (isOff)
        {
            _world.Kill(demoted);
        }

        _world.Call(0, c => NodeWorld.SetRoleAsync(c.Node, node, NodeRole.Worker));
        _world.RunFor(10);
        if (isOff)
        {
            _world.Start(demoted);
        }

        _world.Until(() => !demoted.Directory.Disk.Exists("/state/manager-keys"));
        Assert.Equal(0, demoted.Directory.Disk.Bytes);
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(0)]
    [InlineData(2)]
    public void StateOfOneManagerDiffers_OnlyThisOneIsUnhealthy_AlsoIfItLeads(int index)
    {
        _world
            .Start()
            .Call(0, static c => c.Node.Client.Configs.CreateAsync(
                    new ConfigSpec
                    {
                        Annotations = new() { Name = "a" },
                        Data = ByteString.CopyFromUtf8("1"),
                    }
                ));
        _world.RunFor(65);
        SimulatedMachine wrong = _world.Machines[index];

        wrong.Node.Manager!.Writer.Committed.All<Config>().Single().Spec.Data = ByteString.CopyFromUtf8("2");
        _world.RunFor(11 * 60);

        Assert.Equal([wrong], _world.Machines.Where(static host => host.Health.Status != HealthStatus.Healthy));
        Assert.StartsWith("this manager's state differs from that of host-", wrong.Health.Description, StringComparison.Ordinal);
        Assert.Equal(1, _world.Logged("this manager's state differs"));
    }

    [Fact]
    public void ManagerAppliesNothing_ItIsUnhealthy_UntilItFollowsTheLogAgain()
    {
        SimulatedMachine stalled = _world.Start().Machines[2];
        stalled.Host.Load.DiskDelay = TimeSpan.FromMinutes(4);
        _world.Enqueue("a");

        _world.Until(() => stalled.Health.Description!.Contains("has stopped following the log", StringComparison.Ordinal));
        Assert.Equal(HealthStatus.Unhealthy, stalled.Health.Status);

        stalled.Host.Load.Reset();
        UntilHealthy();
    }

    private static string LastSegment(SimulatedMachine host) =>
        $"{Log}/{host.Directory.Disk.List(Log).Last(static name => name.EndsWith(".log", StringComparison.Ordinal))}";

    private void UntilHealthy() =>
        _world.Until(() => _world.Machines.TrueForAll(static host => host.Health.Status == HealthStatus.Healthy));

    // Stores 20 jobs while the third manager is offline.
    private (SimulatedMachine, SimulatedMachine, SimulatedMachine) StoreOnTwo(out SimulatedDisk earlierOfSecond)
    {
        _world.Start().Call(0, static c => c.Mails.PauseAsync());
        _world.RunFor(1);
        _world.Kill(_world.Machines[2]);
        earlierOfSecond = _world.Machines[1].Directory.Disk.Copy(seed: 1);
        for (int i = 0; i < 20; i++)
        {
            _world.Call(0, static c => c.Jobs.EnqueueAsync(new Mail(new string('x', 5_000))));
        }

        return (_world.Machines[0], _world.Machines[1], _world.Machines[2]);
    }
}
