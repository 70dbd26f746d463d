// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Consensus;

public sealed class RaftProposerTests
{
    [Fact]
    public void Stores_OfThreeManagers_HoldTheSameBytes()
    {
        var group = new ReplicatedStores(1, 3);
        ReplicatedStores.Member leader = group.Elect();

        Task[] creates = [.. Enumerable.Range(0, 200).Select(n => group.Create(leader, $"s{n}"))];
        group.Until(() => creates.All(static c => c.IsCompletedSuccessfully));
        group.Until(() => group.Members.Values.All(static m => m.Names.Count() == 200));

        Assert.Single(
            group.Members.Values.Select(static m => Convert.ToHexString(m.Writer.Committed.ToSnapshot().ToByteArray())).Distinct()
        );
        Assert.All(leader.Writer.Committed.All<Api.Objects.Secret>(), static s => Assert.True(s.Meta.Version.Index > 3));
    }

    [Fact]
    public void Leader_Crashes_AnotherGoesOnWithEverythingAcknowledged_AndItComesBack()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var group = new ReplicatedStores(seed, 3, static o =>
            {
                o.SnapshotEntries = 15;
                o.KeepEntries = 5;
            });
            HashSet<string> acknowledged = [];
            int next = 0;
            for (int round = 0; round < 5; round++)
            {
                ReplicatedStores.Member leader = group.Elect();
                var creates = Enumerable.Range(0, 20).Select(_ => $"s{next++}").ToDictionary(static n => n, n => group.Create(leader, n));
                group.Loop.RunFor(TimeSpan.FromMilliseconds(20 * round));
                ulong gone = group.Members.First(m => m.Value == leader).Key;
                group.Crash(gone);
                acknowledged.UnionWith(creates.Where(static c => c.Value.IsCompletedSuccessfully).Select(static c => c.Key));
                group.Elect();
                group.Start(gone, Enumerable.Range(1, 3).Select(static id => ReplicatedStores.Adding((ulong)id)));
            }

            ReplicatedStores.Member last = group.Elect();
            Task end = group.Create(last, "end");
            group.Until(() => end.IsCompletedSuccessfully);
            group.Until(() => group.Members.Values.All(static m => m.Names.Contains("end")));
            Assert.Single(
                group.Members.Values.Select(static m => Convert.ToHexString(m.Writer.Committed.ToSnapshot().ToByteArray())).Distinct()
            );
            Assert.Empty(acknowledged.Except(last.Names));
        }
    }

    // When forcing a new cluster, SwarmKit panics in getIDs if the log contains any ConfChange type other than these three.
    [Fact]
    public void AddedLearner_IsInTheTable_AndTheLogHasOnlyConfChangesThatSwarmKitKnows()
    {
        var group = new ReplicatedStores(4, 1);
        ReplicatedStores.Member leader = group.Elect();

        Change(group, leader, ReplicatedStores.Adding(2) with { Type = ConfChangeType.AddLearnerNode });

        Assert.Equal([2UL], leader.Node.Members.Learners);
        Assert.Equal("node2", leader.Table.Find(2)?.NodeId);
        LogEntry[] changes = [.. group.Disks[1].Recover().Entries.ToArray().Where(static e => e.Type == EntryType.ConfChange)];
        Assert.All(changes, static e =>
            Assert.True(
                ConfChange.Decode(e.Data.Span).Type is ConfChangeType.AddNode or ConfChangeType.RemoveNode or ConfChangeType.UpdateNode
            )
        );
    }

    [Fact]
    public void Leader_CutOff_ItsCommandsFailWithOutcomeUnknown_AndItFollows()
    {
        var group = new ReplicatedStores(3, 3);
        ReplicatedStores.Member old = group.Elect();
        group.Network.Isolate(old.Host.Name);
        Task doubtful = group.Create(old, "doubtful");
        group.Until(() => doubtful.IsCompleted);
        Assert.Equal(SwarmErrorCode.OutcomeUnknown, Assert.IsType<SwarmException>(doubtful.Exception!.InnerException).Code);

        group.Network.Heal();
        group.Until(() => group.LeaderOrNone is not null);
        Task kept = group.Create(group.LeaderOrNone!, "kept");
        group.Until(() => kept.IsCompleted && group.Members.Values.All(static m => m.Names.Contains("kept")));
        Assert.Single(group.Members.Values.Select(static m => string.Join(",", m.Names)).Distinct());
    }

    [Fact]
    public void Newcomer_GetsSnapshotAndTableOfMembers_RemovedIdsStayRemoved()
    {
        var group = new ReplicatedStores(4, 3, static o =>
        {
            o.SnapshotEntries = 15;
            o.KeepEntries = 5;
        });
        ReplicatedStores.Member leader = group.Elect();
        for (int i = 0; i < 60; i++)
        {
            Task create = group.Create(leader, $"s{i}");
            group.Until(() => create.IsCompletedSuccessfully);
        }

        ulong gone = group.Members.Keys.First(id => group.Members[id] != leader);
        Change(group, leader, new ConfChange(ConfChangeType.RemoveNode, gone));
        group.Crash(gone);
        group.Members.Remove(gone);
        ReplicatedStores.Member newcomer = group.Start(
            4,
            [.. Enumerable.Range(1, 4).Select(static id => ReplicatedStores.Adding((ulong)id))]
        );
        Change(group, leader, ReplicatedStores.Adding(4));
        group.Until(() => newcomer.Names.Count() == 60);

        Assert.True(newcomer.Table.IsRemoved(gone));
        Assert.Null(newcomer.Table.Find(gone));
        Assert.Equal("host4:4242", leader.Table.Find(4)!.Address);
        Assert.Equal(leader.Table.All, newcomer.Table.All);

        Task after = group.Create(leader, "after");
        group.Until(() => after.IsCompletedSuccessfully && newcomer.Names.Contains("after"));
    }

    [Fact]
    public void StepDown_AnotherTermFollows()
    {
        var group = new ReplicatedStores(5, 1);
        ReplicatedStores.Member only = group.Elect();
        ulong first = only.Writer.LeadingTerm;
        only.Proposer.StepDown(first, "a defect");
        group.Until(() => only.Writer.IsLeading && only.Writer.LeadingTerm > first);
        Task create = group.Create(only, "again");
        group.Until(() => create.IsCompletedSuccessfully);
    }

    [Fact]
    public void MembershipChange_IsReportedAfterTheTableChanged()
    {
        var loop = new SimulationLoop(1);
        SimulatedHost host = loop.AddHost("host1");
        MemoryStorage disk = MemoryStorage.Of(RaftInitialState.Bootstrap(ReplicatedStores.Adding(1)));
        var table = new RaftMemberTable();
        var proposer = new RaftProposer(table, 1);
        InMemoryHost network = new InMemoryNetwork(new InMemoryNetworkOptions()).AddHost("host1", host.Create("rpc"));
        var node = new RaftNode(
            new RaftNodeOptions { Core = { Id = 1, Seed = 1 } },
            disk.Recover(),
            new RaftNodeDependencies
            {
                Storage = disk,
                StateMachine = proposer,
                Transport = new RaftTransport(
                    table,
                    network.CreateConnector(RpcTrust.Unverified),
                    host.Create("peers"),
                    host.Create("snapshots")
                ),
                Observer = proposer,
                WorkQueues = MailboxWorkQueue.CreateAll(host),
                Time = host.Time,
            }
        );
        proposer.Attach(node);
        var listener = new Listener(node, table);
        proposer.Start(listener);
        Assert.True(loop.RunUntil(() => node.LeadingTerm != 0, TimeSpan.FromSeconds(10)));

        listener.Next();
        Assert.True(loop.RunUntil(() => listener.Changes.TrueForAll(static c => c.IsCompleted), TimeSpan.FromSeconds(10)));
        Assert.All(listener.Changes, static c => Assert.True(c.IsCompletedSuccessfully, c.Exception?.InnerException?.Message));
        Assert.Equal([1, 2, 3, 4], listener.Known);
    }

    private static void Change(ReplicatedStores group, ReplicatedStores.Member leader, ConfChange change)
    {
        Task done = leader.Work.RunAsync(() => leader.Writer.AppendAsync("members", change));
        group.Until(() => done.IsCompleted);
        Assert.True(done.IsCompletedSuccessfully, done.Exception?.Message);
    }

    /// <summary>Proposes the next membership change as soon as the previous one is reported.</summary>
    private sealed class Listener(RaftNode node, RaftMemberTable table) : ILogListener
    {
        public List<Task> Changes { get; } = [];

        /// <summary>The number of members in the table at each reported change.</summary>
        public List<int> Known { get; } = [];

        public void Next() =>
            Changes.Add(
                node.ChangeMembersAsync(
                    new ConfChange(
                        ConfChangeType.AddLearnerNode,
                        (ulong)Changes.Count + 2,
                        ReplicatedStores.Adding((ulong)Changes.Count + 2).Context
                    )
                )
            );

        public void EntryCommitted(ulong index, ulong term, InternalRaftRequest? request)
        {
            if (index == 2)
            {
                // The first entry of a term is empty.
                return;
            }

            Known.Add(table.All.Count);
            if (Changes.Count is > 0 and < 3)
            {
                Next();
            }
        }

        public void StartedLeading(ulong term, ulong lastIndex)
        {
            // The test proposes directly to the Raft node.
        }

        public void StoppedLeading(ulong term) => Assert.Fail("the leadership term ended");

        public void SnapshotInstalled(StoreView state) => Assert.Fail("there is no snapshot");

        public void SnapshotRequested(Action<StoreView> callback) => Assert.Fail("no snapshot is required");
    }
}
