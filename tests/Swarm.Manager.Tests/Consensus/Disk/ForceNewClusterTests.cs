// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Raft.Storage;
using Swarm.Store;
using Swarm.Testing;
using static Swarm.Manager.Tests.Consensus.ManagerOnDisk;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests recovery from permanent quorum loss: one of three managers continues on its own.</summary>
public sealed class ForceNewClusterTests
{
    private const string NewAddress = "10.9.9.9:4242";

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void ForceNewCluster_OneOfThree_LeadsImmediatelyWithAllEntries(bool snapshot)
    {
        var manager = new ManagerOnDisk(OneOfThree(snapshot));
        for (int start = 0; start < 3; start++)
        {
            // The second and third starts are ordinary restarts.
            var loop = new SimulationLoop((ulong)start + 1);
            Running running = manager.Start(loop, start == 0 ? keys => manager.Directory.ForceNewCluster(keys, NewAddress) : null);
            Assert.True(loop.RunUntil(() => running.Writer.IsLeading, TimeSpan.FromMilliseconds(500)), $"start {start}");

            Assert.Equal(
                ["a", "b", "c", "doubtful"],
                running.Names.Where(static n => !n.StartsWith("new", StringComparison.Ordinal)).Order()
            );
            Assert.Equal(start, running.Names.Count(static n => n.StartsWith("new", StringComparison.Ordinal)));
            RaftMember self = Assert.Single(running.Consensus.Members.All);
            Assert.Equal(
                new RaftMember
                {
                    RaftId = 1,
                    NodeId = "node1",
                    Addr = NewAddress,
                },
                self
            );
            Assert.Equal([2UL, 3UL, 4UL], running.Consensus.Members.RemovedIds);
            Assert.False(running.Consensus.Members.IsRemovedByQuorum(2));

            Mailbox work = running.Host.Create("test");
            loop.Run(work, () => running.Writer.SubmitAsync("create", tx => tx.Create(
                            new Secret
                            {
                                Id = $"id-new{start}",
                                Spec = new SecretSpec { Annotations = new Annotations { Name = $"new{start}" } },
                            }
                        )), TimeSpan.FromSeconds(5));
            running.Host.Crash();
            manager.Disk.CutPower();
        }
    }

    [Fact]
    [Slow]
    public void ForceNewCluster_StoppedAtEachOperation_LeavesTheOldOrTheNewGroup()
    {
        SimulatedDisk start = OneOfThree(snapshot: true);
        long total = Calls(start.Copy(1), long.MaxValue);
        int outcomes = 0;
        for (long stop = 0; stop <= total; stop++)
        {
            for (ulong seed = 1; seed <= 6; seed++)
            {
                SimulatedDisk disk = start.Copy(seed);
                Calls(disk, stop);
                disk.CutPower();

                var manager = new ManagerOnDisk(disk);
                using (ManagerKeys keys = manager.OpenKeys())
                using (ManagerDisk found = manager.Directory.OpenLog(keys)!)
                {
                    ulong[] voters = [.. Voters(found.Initial)];
                    Assert.Contains(string.Join(' ', voters), (string[])["1", "1 2 3"]);
                    Assert.Equal(voters.Length == 1, found.Initial.HardState.Commit == found.Log.LastIndex);
                    Assert.True(found.Log.LastIndex >= 10);
                    outcomes |= voters.Length;
                }

                using (ManagerKeys keys = manager.OpenKeys())
                using (ManagerDisk again = manager.Directory.ForceNewCluster(keys, NewAddress)!)
                {
                    Assert.Equal([1UL], Voters(again.Initial));
                    Assert.Equal(again.Log.LastIndex, again.Initial.HardState.Commit);
                }
            }
        }

        Assert.Equal(0b11, outcomes);
    }

    [Fact]
    public void ForceNewCluster_NoLog_ReturnsNull()
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(1));
        using ManagerKeys keys = manager.OpenKeys();
        Assert.Null(manager.Directory.ForceNewCluster(keys, NewAddress));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void ForceNewCluster_NotAMember_IsRejectedAndChangesNothing(bool joined)
    {
        var manager = new ManagerOnDisk(joined ? OneOfThree(snapshot: false, static at => Removing(3, at, 1)) : new SimulatedDisk(1));
        using ManagerKeys keys = manager.OpenKeys();
        if (!joined)
        {
            // The manager joined, but has not received any log entries.
            manager
                .Directory.CreateJoined(keys, ClusterId, new JoinResponse { RaftId = 1, Members = { MemberOf(1), MemberOf(2) } })
                .Dispose();
        }

        SwarmException rejected = Assert.Throws<SwarmException>(() => manager.Directory.ForceNewCluster(keys, NewAddress));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, rejected.Code);
        Assert.Contains("cannot become the only manager", rejected.Message, StringComparison.Ordinal);
        using ManagerDisk disk = manager.Directory.OpenLog(keys)!;
        Assert.Equal(joined ? 3 : 2, disk.Members.All.Count);
        Assert.Equal(joined ? 11UL : 0, disk.Log.LastIndex);
    }

    private static IEnumerable<ulong> Voters(RaftInitialState state)
    {
        // Start the Raft core directly with this state.
        var node = new RawNode(new RaftOptions { Id = 1 }, state);
        while (node.HasReady)
        {
            Ready ready = node.TakeReady();
            foreach (LogEntry entry in ready.Committed.ToArray().Where(static e => e.Type == EntryType.ConfChange))
            {
                node.ApplyConfChange(entry);
            }

            node.Advance(ready);
        }

        return node.Configuration.Voters;
    }

    private static long Calls(SimulatedDisk disk, long stop)
    {
        var manager = new ManagerOnDisk(disk);
        using ManagerKeys keys = manager.OpenKeys();
        long first = disk.Calls;
        disk.Fault = (_, _, _) => disk.Calls - 1 - first >= stop ? 5 : 0;
        try
        {
            manager.Directory.ForceNewCluster(keys, NewAddress)!.Dispose();
        }
        catch (SwarmException e)
        {
            Assert.Equal(SwarmErrorCode.Unavailable, e.Code);
        }

        long calls = disk.Calls - first;
        disk.Fault = null;
        return calls;
    }

    /// <summary>
    /// Creates the disk of member 1 in a group of members 1, 2 and 3. Member 4 has been removed, and entry 10 is not known to be committed.
    /// </summary>
    private static SimulatedDisk OneOfThree(bool snapshot, Func<ulong, LogEntry>? more = null)
    {
        var manager = new ManagerOnDisk(new SimulatedDisk(1));
        using ManagerKeys keys = manager.OpenKeys();
        using ManagerDisk disk = manager.Directory.CreateCluster(keys, ClusterId, MemberOf(1));
        disk.Members.Reset([MemberOf(1), MemberOf(2), MemberOf(3)], [4]);
        disk.SaveMembers();
        List<LogEntry> entries =
        [
            Adding(1, 2, 2),
            Adding(1, 3, 3),
            Adding(1, 4, 4),
            Creating(1, 5, "a"),
            Removing(2, 6, 4),
            Creating(2, 7, "b"),
            new(3, 8, default),
            Creating(3, 9, "c"),
            Creating(3, 10, "doubtful"),
        ];
        if (more is not null)
        {
            entries.Add(more(11));
        }

        disk.Log.Write(entries.ToArray(), new HardState(3, 2, 9));
        disk.Log.Sync();
        if (snapshot)
        {
            var metadata = new SnapshotMetadata(7, 2, new ConfState([1, 2, 3]));
            StoreView view = StoreView.Empty;
            foreach (LogEntry entry in entries.Where(static e => e.Index <= 7))
            {
                view = view.Apply(
                    entry.Index,
                    entry.Type == EntryType.Normal ? InternalRaftRequest.Parser.ParseFrom(entry.Data.Span) : new(),
                    out _
                );
            }

            var content = new Snapshot
            {
                Membership = new ClusterSnapshot { Members = { MemberOf(1), MemberOf(2), MemberOf(3) }, Removed = { 4 } },
                Store = view.ToSnapshot(),
            };
            using SnapshotWriteStream writer = disk.Log.BeginSnapshot(metadata);
            content.WriteTo(writer);
            writer.Complete();
            disk.Log.UseSnapshot(metadata, 6);
        }

        return manager.Disk;
    }
}
