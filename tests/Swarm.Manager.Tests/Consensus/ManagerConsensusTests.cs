// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;
using static Swarm.Manager.Tests.Consensus.ManagerOnDisk;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests how a manager uses what it knows about the other members.</summary>
public sealed class ManagerConsensusTests
{
    private static readonly TimeSpan Quick = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Slow = TimeSpan.FromSeconds(10);

    [Fact]
    public void Tick_IsShortOnlyWhileEveryMemberIsKnownToBeOurs_AlsoAfterARestart()
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(1));
        BeginThree(manager);

        // The other members' implementation is unknown, and short ticks could disrupt SwarmKit managers.
        Running running = Start(manager, Slow);
        running.Consensus.Members.SetKind(2, RaftPeerKind.Native);
        Settles(running, Slow);
        running.Consensus.Members.SetKind(3, RaftPeerKind.Native);
        Settles(running, Quick);

        // No other member responds on this network, so the manager relies on the peer kinds it saved earlier.
        running = Restart(manager, running, Quick);
        running.Consensus.Members.SetKind(3, RaftPeerKind.SwarmKit);
        Settles(running, Slow);
        running = Restart(manager, running, Slow);
        running.Consensus.Members.SetKind(3, RaftPeerKind.Native);
        Settles(running, Quick);
    }

    [Fact]
    public void Log_WithACorruptTail_ReportsWhatIsRemoved()
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(1));
        using ManagerKeys keys = manager.OpenKeys();
        manager.Directory.CreateCluster(keys, ClusterId, MemberOf(1)).Dispose();
        string folder = manager.Directory.LogPath;
        string log = Path.Combine(folder, manager.Disk.List(folder).Last(static name => name.EndsWith(".log", StringComparison.Ordinal)));
        using (IBlockFile file = manager.Disk.Open(log, writable: true))
        {
            int end = manager.Disk.ReadAll(log).AsSpan().LastIndexOfAnyExcept((byte)0) + 8;
            file.WriteAt(end / 8 * 8, "garbage!"u8);
        }

        using ManagerDisk disk = manager.Directory.OpenLog(keys)!;

        MessageAssert.Mentions(Assert.Single(disk.Losses), $"{log}", "8 bytes", "truncated");
    }

    [Fact]
    public void Tick_MemberThatIsNotKnownComes_IsLongAgain()
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(2));
        BeginThree(manager);
        Running running = Start(manager, Slow);
        running.Consensus.Members.SetKind(2, RaftPeerKind.Native);
        running.Consensus.Members.SetKind(3, RaftPeerKind.Native);
        Settles(running, Quick);
        running.Consensus.Members.AddOrUpdate(MemberOf(4));
        Settles(running, Slow);
        running.Consensus.Members.Remove(4);
        Settles(running, Quick);
    }

    [Fact]
    public void Tick_StoppedBeforeTheOthersWereKnown_AsksThemAtTheNextStart()
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(4));
        BeginThree(manager);

        // The manager has no entries yet, so it sends no Raft messages that would reveal which implementation its peers run.
        Running running = Start(manager, Slow);
        Serve(running, MemberOf(2));
        Serve(running, MemberOf(3));

        Settles(running, Quick);
    }

    [Fact]
    public void Tick_OnlyMember_IsShort()
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(3));
        using (ManagerKeys keys = manager.OpenKeys())
        {
            manager.Directory.CreateCluster(keys, ClusterId, MemberOf(1)).Dispose();
        }

        Start(manager, Quick);
    }

    [Theory]
    [InlineData(RaftPeerKind.Native)]
    [InlineData(RaftPeerKind.SwarmKit)]
    internal async Task Election_NoLeaderResponds_StartsWithEachKindOfMember(RaftPeerKind other)
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(5));
        BeginThreeVoters(manager);
        Running running = manager.Start(new SimulationLoop(1));
        running.Consensus.Members.SetKind(2, RaftPeerKind.Native);
        running.Consensus.Members.SetKind(3, other);

        // No other member responds, so an election never completes once it has started.
        running.Host.Loop.RunFor(TimeSpan.FromMinutes(2));

        Assert.NotEqual(RaftRole.Follower, await GetRoleAsync(running));
    }

    private static async Task<RaftRole> GetRoleAsync(Running running)
    {
        Task<RaftStatus> status = running.Consensus.Node.GetStatusAsync();
        Assert.True(running.Host.Loop.RunUntil(() => status.IsCompleted, TimeSpan.FromSeconds(10)));
        return (await status).SoftState.Role;
    }

    private static void BeginThree(ManagerOnDisk manager)
    {
        using ManagerKeys keys = manager.OpenKeys();
        using ManagerDisk disk = manager.Directory.CreateJoined(
            keys,
            ClusterId,
            new JoinResponse { RaftId = 1, Members = { MemberOf(1), MemberOf(2), MemberOf(3) } }
        );
    }

    private static void BeginThreeVoters(ManagerOnDisk manager)
    {
        using ManagerKeys keys = manager.OpenKeys();
        using ManagerDisk disk = manager.Directory.CreateCluster(keys, ClusterId, MemberOf(1));
        disk.Members.Reset([MemberOf(1), MemberOf(2), MemberOf(3)], []);
        disk.SaveMembers();
        LogEntry[] entries = [Adding(1, 2, 2), Adding(1, 3, 3)];
        disk.Log.Write(entries, new HardState(1, 1, 3));
        disk.Log.Sync();
    }

    // Adds a member that only answers queries about which implementation it runs.
    private static void Serve(Running running, RaftMember member)
    {
        SimulationLoop loop = running.Host.Loop;
        Mailbox mailbox = loop.AddHost(member.NodeId).Create("rpc");
        ClusterCa ca = ClusterCa.Create(new SimulatedCertificateIssuer(loop.ForkRandom()), loop.Now);
        var credentials = new NodeCredentialsSource(
            ca.IssueCredentials(member.NodeId, NodeRole.Manager, ClusterId, TimeSpan.FromDays(90), loop.Now)
        );
        running
            .Network.AddHost(member.NodeId, mailbox)
            .Listen(member.Addr, [Api.Ext.Peer.BindService(new PeerService("1", [RaftTransport.LinkFeature]))], credentials, mailbox);
    }

    private static Running Start(ManagerOnDisk manager, TimeSpan timeout)
    {
        Running running = manager.Start(new SimulationLoop(1));
        Assert.Equal(timeout, running.Consensus.Node.ElectionTimeout);
        return running;
    }

    private static Running Restart(ManagerOnDisk manager, Running running, TimeSpan timeout)
    {
        running.Host.Crash();
        manager.Disk.CutPower();
        return Start(manager, timeout);
    }

    private static void Settles(Running running, TimeSpan timeout)
    {
        running.Host.Loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(timeout, running.Consensus.Node.ElectionTimeout);
    }
}
