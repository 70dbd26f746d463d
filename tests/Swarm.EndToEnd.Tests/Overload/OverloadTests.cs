// SPDX-License-Identifier: Apache-2.0
using Swarm.Overload.Host;

namespace Swarm.EndToEnd.Tests.Overload;

/// <summary>
/// Overloads real processes of a web application that runs jobs, keys, locks and leader-only work. Each test also checks
/// <see cref="Checker.Safety"/>, and that all work is running at the end.
/// </summary>
public sealed class OverloadTests
{
    private const int StallMilliseconds = 3_600_000;

    [Fact]
    public async Task Cluster_WithoutAFault_IsNotDisturbed()
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();

        await LabCluster.LastAsync(seconds: 15);

        await lab.FinishAsync(Checker.Disturbances);
    }

    [Fact]
    public async Task Leader_Killed_LosesNothing()
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();
        int leader = lab.Leader;

        // Let the keys save a few checkpoints first.
        await LabCluster.LastAsync(seconds: 5);
        await lab.KillAsync(leader);
        await LabCluster.LastAsync(seconds: 8);
        await lab.StartHostsAsync(leader);

        await lab.FinishAsync();
    }

    [Fact]
    public async Task ThreadPool_BlockedForTwoLeaseDurations_KeepsTheLease()
    {
        await using var lab = new LabCluster { Keys = 200 };
        await lab.StartAsync();

        await BlockPoolsAsync(lab, BlockMode.Sleep, seconds: 12, lab.Follower);

        await lab.FinishAsync(Checker.Disturbances);
    }

    [Theory]
    [InlineData(BlockMode.Sleep)]
    [InlineData(BlockMode.Result)]
    public async Task ThreadPool_OfAFollowerBlocked_DisturbsNothing(BlockMode mode)
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();

        await BlockPoolsAsync(lab, mode, seconds: 30, lab.Follower);

        await lab.FinishAsync(Checker.Disturbances);
    }

    [Theory]
    [InlineData(BlockMode.Sleep)]
    [InlineData(BlockMode.Result)]
    public async Task ThreadPools_OfAllHostsBlocked_DisturbNothing(BlockMode mode)
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();

        await BlockPoolsAsync(lab, mode, seconds: 60, lab.Hosts);

        await lab.FinishAsync(Checker.Disturbances);
    }

    [Fact]
    public async Task Leader_KilledWhileAllPoolsAreBlocked_IsReplacedAndTheOthersKeepTheirLeases()
    {
        await using var lab = new LabCluster(hosts: 5);
        await lab.StartAsync();
        await lab.BlockPoolsAsync(BlockMode.Sleep, lab.Hosts);
        await lab.UntilPoolsWereBlockedAsync(seconds: 5, lab.Hosts);
        int leader = lab.Leader;

        await lab.KillAsync(leader);
        await lab.UntilPoolsWereBlockedAsync(seconds: 35, [.. lab.Hosts.Where(host => host != leader)]);
        lab.Check(history => Checker.UnchangedLeader(history, leader));
        await lab.ReleasePoolsAsync();
        await lab.StartHostsAsync(leader);

        await lab.FinishAsync(history => Checker.LostLeasesOfOthers(history, leader));
    }

    [Theory]
    [InlineData(BlockMode.Sleep)]
    [InlineData(BlockMode.Cpu)]
    public async Task Handlers_ThatKeepTheirThreads_CostNoLeaseAndNoElection(BlockMode mode)
    {
        const int Count = 90;
        await using var lab = new LabCluster();
        await lab.StartAsync();

        await lab.PostAsync($"/blocking?count={Count}&mode={mode}&milliseconds=3000");
        await lab.UntilAsync("all blocking requests have succeeded", static history =>
            history.CompletedRequests(after: 0).Count(static e => e.Name.StartsWith("blocking/", StringComparison.Ordinal)) == Count
        );

        await lab.FinishAsync(Checker.LostLeases, Checker.Elections);
    }

    [Fact]
    public async Task Log_SlowAndSynchronous_CostsNoLeaseAndNoElection()
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();

        await lab.SetAsync(static knobs => knobs with { LogMilliseconds = 200 });
        await LabCluster.LastAsync(seconds: 20);
        await lab.SetAsync(static knobs => knobs with { LogMilliseconds = 0 });

        await lab.FinishAsync(Checker.LostLeases, Checker.Elections);
    }

    [Fact]
    public async Task SlowCancellationCallbacks_InARollingRestart_CauseNoTwoOwners()
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();
        await lab.SetAsync(static knobs => knobs with { CancelMilliseconds = 100 });

        foreach (int host in lab.Hosts)
        {
            await lab.StopAsync(host);
            await lab.StartHostsAsync(host);
        }

        await lab.FinishAsync();
    }

    [Fact]
    public async Task SlowCancellationCallbacks_AfterAPause_CauseNoTwoOwners()
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();
        await lab.SetAsync(static knobs => knobs with { CancelMilliseconds = 100 });

        await lab.PauseAsync(seconds: 5, lab.Follower);
        await LabCluster.LastAsync(seconds: 10);

        await lab.FinishAsync(Checker.TwoOwnersAfterPause);
    }

    [Theory]
    [InlineData(2000)]
    [InlineData(StallMilliseconds)]
    [Needs("gcc")]
    public async Task Disk_OfTheLeaderSlow_MovesTheLeadershipAndTheOthersContinue(int milliseconds)
    {
        await using var lab = new LabCluster { CanDelayDisks = true };
        await lab.StartAsync();
        int leader = lab.Leader;

        lab.DelayDisks(milliseconds, leader);
        await LabCluster.LastAsync(seconds: 15);
        double middle = LabEvent.Now;
        await LabCluster.LastAsync(seconds: 15);
        lab.Check(history => Checker.UnchangedLeader(history, leader));
        lab.Check(history => Checker.Standstill(history, middle));
        lab.DelayDisks(0, leader);

        await lab.FinishAsync(history => Checker.LostLeasesOfOthers(history, leader));
    }

    [Fact]
    [Needs("gcc")]
    public async Task Disks_OfAllHostsSlow_DisturbNothing()
    {
        await using var lab = new LabCluster { CanDelayDisks = true };
        await lab.StartAsync();

        lab.DelayDisks(2000, lab.Hosts);
        await LabCluster.LastAsync(seconds: 30);
        lab.DelayDisks(0, lab.Hosts);

        await lab.FinishAsync(Checker.Disturbances);
    }

    [Fact]
    [Needs(TestMachine.Root)]
    public async Task Hosts_WithAQuarterCpuAndCostlyStarts_RecoverFromAnOutage()
    {
        await using var lab = new LabCluster { Keys = 2000 };
        await lab.StartAsync();
        await lab.SetAsync(static knobs => knobs with { StartSpins = 130_000 });
        lab.LimitCpus(0.25);
        await LabCluster.LastAsync(seconds: 20);

        await lab.PauseAsync(seconds: 6, lab.Leader, lab.Follower);
        await LabCluster.LastAsync(seconds: 60);

        // Hosts that lose lease after lease never recover, so fail early instead of waiting for them.
        lab.AssertNone(Checker.SecondLostLeases);
        await lab.FinishAsync(Checker.SecondLostLeases);
    }

    [Fact]
    public async Task Quorum_LostForTenSeconds_RestartsNoLongRequest()
    {
        await using var lab = new LabCluster();
        await lab.StartAsync();
        await LabCluster.LastAsync(seconds: 12);

        await lab.PauseAsync(seconds: 10, lab.Leader, lab.Follower);

        await lab.FinishAsync();
        await lab.UntilAsync("no long request has started twice", static history =>
            history.Holds.Count(static hold => hold.Kind == "endless") == 6
        );
    }

    [Theory]
    [InlineData(16_000)]
    [InlineData(0)]
    public async Task Backlog_WithTheHeapOf256MiB_EndsWithAnError_AndHostsStillRestartAndGetSnapshots(int bytes)
    {
        await using var lab = new LabCluster { HeapBytes = 192 << 20, Keys = 200 };
        await lab.StartAsync();
        int follower = lab.Follower;

        string first = await lab.PostAsync($"/trial?count=1000000&bytes={bytes}&delay=1:00:00");
        await lab.StopAsync(follower);

        // This forces the follower to install a snapshot while it still has the old state in memory.
        await lab.PostAsync("/trial/rewrite");
        await lab.StartHostsAsync(follower);
        int leader = lab.Leader;
        await lab.KillAsync(leader);
        await lab.StartHostsAsync(leader);

        Assert.Contains("the job kind 'trialjob' is full", first, StringComparison.Ordinal);
        await lab.FinishAsync();
    }

    private static async Task BlockPoolsAsync(LabCluster lab, BlockMode mode, int seconds, params IReadOnlyList<int> hosts)
    {
        await lab.BlockPoolsAsync(mode, hosts);
        await lab.UntilPoolsWereBlockedAsync(seconds, hosts);
        await lab.ReleasePoolsAsync();
    }
}
