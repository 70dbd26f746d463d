// SPDX-License-Identifier: Apache-2.0
using Swarm.Managers.Tests;
using Swarm.Overload.Host;

namespace Swarm.EndToEnd.Tests.Overload;

/// <summary>
/// Verifies with real processes that a half-broken host or network does not stall the healthy hosts. Like <see cref="OverloadTests"/>,
/// each test also checks <see cref="Checker.Safety"/> and that the cluster recovers.
/// </summary>
[Needs(TestMachine.Root, "ip", "ss", "nsenter", "nft")]
public sealed class GrayFailureTests
{
    private const int Keys = 30;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task MtuBlackHole_OnAFollower_MovesItsWorkAndStoresEachJobOnce(bool isInboundOnly)
    {
        await using var lab = new LabCluster { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();
        await lab.SetAsync(static knobs => knobs with { OmitsIds = true, PaddingBytes = 2000 });
        int sick = lab.Follower;
        int[] healthy = [.. lab.Hosts.Except([sick])];
        string[] directions = isInboundOnly ? ["daddr"] : ["daddr", "saddr"];

        await lab.Network.DropAsync(directions.Select(direction => $"ip {direction} {MachineNetwork.Address(sick)} ip length > 1450"));
        await CheckProgressAsync(lab, healthy);
        lab.Check(history => Checker.StrandedKeys(history, sick));
        await lab.Network.DropAsync();

        await lab.FinishAsync(history => Checker.LostLeasesOfOthers(history, sick), history => Checker.RepeatedJobs(history, healthy));
    }

    [Fact]
    public async Task Connections_SilentlyDropped_CostNoLease()
    {
        await using var lab = new LabCluster { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();

        await lab.Network.ForgetConnectionsAsync();
        await CheckProgressAsync(lab, lab.Hosts);

        await lab.FinishAsync(Checker.LostLeases, history => Checker.RepeatedJobs(history, lab.Hosts));
    }

    [Fact]
    public async Task PartialPartition_BetweenLeaderAndFollower_IsBridgedByTheThirdManager()
    {
        await using var lab = new LabCluster { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();
        int[] pair = [lab.Leader, lab.Follower];

        await lab.Network.DisconnectAsync((from, to) => pair.Contains(from) && pair.Contains(to));
        await CheckProgressAsync(lab, lab.Hosts);
        await lab.Network.ReconnectAsync();

        await lab.FinishAsync(Checker.LostLeases);
    }

    [Fact]
    public async Task LeaderPort_BlockedByAFirewall_CostsTheOthersNoLease()
    {
        await using var lab = new LabCluster { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();
        int leader = lab.Leader;

        await lab.Network.DropAsync($"ip daddr {MachineNetwork.Address(leader)} tcp dport {lab.PeerPortOf(leader)}");
        await CheckProgressAsync(lab, [.. lab.Hosts.Except([leader])]);
        await lab.Network.DropAsync();

        await lab.FinishAsync(history => Checker.LostLeasesOfOthers(history, leader));
    }

    [Fact]
    public async Task DeposedLeader_StillReachableByWorkers_CostsTheOthersNoLease()
    {
        await using var lab = new LabCluster(hosts: 5) { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();
        int leader = lab.Leader;
        int[] workers = [.. lab.Workers];
        Assert.Equal(2, workers.Length);

        await lab.Network.DisconnectAsync(
            (from, to) => (from == leader || to == leader) && !workers.Contains(from) && !workers.Contains(to)
        );
        await CheckProgressAsync(lab, [.. lab.Hosts.Except([leader])]);
        lab.Check(history => Checker.UnchangedLeader(history, leader));
        await lab.Network.ReconnectAsync();

        await lab.FinishAsync(history => Checker.LostLeasesOfOthers(history, leader));
    }

    [Fact]
    [Needs("vde_switch", "wirefilter")]
    public async Task Elections_At100MillisecondsRoundTrip_CostTheOthersNoLease()
    {
        await using var lab = new LabCluster
        {
            HasNetwork = true,
            Keys = Keys,
            RoundTripMilliseconds = 100,
        };
        await lab.StartAsync();

        for (int i = 0; i < 5; i++)
        {
            int leader = lab.Leader;
            double start = LabEvent.Now;
            await lab.Network.DisconnectAsync((from, to) => from == leader || to == leader);
            await LabCluster.LastAsync(seconds: 6);
            await lab.UntilAsync("another host is the leader", history => history.Leader != leader);
            await lab.Network.ReconnectAsync();
            await lab.UntilAllWorkRunsAsync();
            lab.Check(history => Checker.LostLeasesOfOthers(history, leader, start));
        }

        await lab.FinishAsync();
    }

    [Fact]
    public async Task PoisonKey_CrashesAtMostThreeProcesses()
    {
        await using var lab = new LabCluster { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();

        int crashes = await lab.PoisonAsync("key/3", seconds: 50, restartSeconds: 2);

        Assert.InRange(crashes, 1, 3);
        await lab.FinishAsync();
    }

    [Fact]
    public async Task PoisonLeaderOnlyWork_WithoutVolumes_DoesNotCostQuorum()
    {
        await using var lab = new LabCluster
        {
            HasNetwork = true,
            Keys = Keys,
            IsEphemeral = true,
        };
        await lab.StartAsync();

        int crashes = await lab.PoisonAsync("leader/work", seconds: 25, restartSeconds: 10);
        double restarted = LabEvent.Now;
        await LabCluster.LastAsync(seconds: 10);

        Assert.InRange(crashes, 1, 3);
        lab.AssertNone(history => Checker.Standstill(history, restarted));
        await lab.FinishAsync();
    }

    [Fact]
    [Needs("openssl", "curl")]
    public async Task UnauthenticatedPeer_PosingAsAManager_DisturbsNothing()
    {
        const int CouldNotConnect = 7;
        await using var lab = new LabCluster(hosts: 1) { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();
        string certificate = lab.PathOf("peer.crt");
        string key = lab.PathOf("peer.key");
        string subject = $"/O={new string('a', 25)}/OU=swarm-manager/CN={new string('b', 25)}";
        string[] request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", subject];
        (await Tool.RunProgramAsync("openssl", null, [.. request, "-keyout", key, "-out", certificate])).Succeeded();

        string[] curl = ["curl", "--insecure", "--noproxy", "*", "--cert", certificate, "--key", key, $"https://{lab.PeerAddressOf(0)}"];
        ToolResult result = await Tool.RunProgramAsync("nsenter", null, [.. lab.Network.On(0), .. curl]);
        Assert.NotEqual(CouldNotConnect, result.ExitCode);
        await CheckProgressAsync(lab, lab.Hosts);

        lab.AssertNone(Checker.Disturbances);
        await lab.FinishAsync();
    }

    [Fact]
    public async Task Shutdown_WithoutALeader_ReportsCompletedJobsOnceOneIsElected()
    {
        await using var lab = new LabCluster { HasNetwork = true, Keys = Keys };
        await lab.StartAsync();
        int follower = lab.Follower;
        await lab.SetAsync(static knobs => knobs with { AreJobsHeld = true });
        await lab.UntilAsync("the follower is running jobs", history =>
            history.Holds.Count(hold => hold is { Kind: "quick", Group: "", IsRunning: true } && hold.Host == follower) >= 3
        );

        await lab.Network.DisconnectAsync(static (_, _) => true);
        await lab.SetAsync(static knobs => knobs with { AreJobsHeld = false });
        Task stopped = lab.StopAsync(follower);

        // Two thirds of the default shutdown timeout.
        await LabCluster.LastAsync(seconds: 20);
        await lab.Network.ReconnectAsync();
        await stopped;
        await lab.StartHostsAsync(follower);

        await lab.FinishAsync(history => Checker.RepeatedJobs(history, follower));
    }

    // Gives the cluster time to react to the fault, then expects jobs, locks and broadcasts to work on the healthy hosts.
    private static async Task CheckProgressAsync(LabCluster lab, IReadOnlyList<int> healthy)
    {
        await lab.SetAsync(static knobs => knobs with { IsBroadcasting = true });
        await LabCluster.LastAsync(seconds: 15);
        double settled = LabEvent.Now;
        await LabCluster.LastAsync(seconds: 10);
        lab.Check(history => Checker.Standstill(history, settled));
        lab.Check(history => Checker.StalledJobs(history, settled));
        lab.Check(history => Checker.StalledLocks(history, settled, healthy));
        lab.Check(history => Checker.MissedBroadcasts(history, settled, healthy));
    }
}
