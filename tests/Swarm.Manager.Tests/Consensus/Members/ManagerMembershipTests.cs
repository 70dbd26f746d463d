// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Jobs;

namespace Swarm.Manager.Tests.Consensus;

public sealed class ManagerMembershipTests
{
    [Fact]
    public void Join_CalledBack_BecomesAMember_AskedAgainGivesTheSame()
    {
        var group = new ReplicatedStores(1, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        ReplicatedStores.Member joiner = group.Start(2, []);

        JoinResponse joined = group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = "host2:4242" }));
        JoinResponse again = group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = "host2:4242" }));

        Assert.Equal(joined.RaftId, again.RaftId);
        Assert.NotEqual(0UL, joined.RaftId);
        Assert.Equal(["node1", "node2"], joined.Members.Select(static m => m.NodeId).Order());
        Assert.Equal("host2:4242", leader.Table.Find(joined.RaftId)!.Address);
        _ = joiner;
    }

    [Fact]
    public void Join_NewManagerCrashesAfterIt_TheOnlyManagerContinues()
    {
        var group = new ReplicatedStores(14, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        group.Start(2, []);
        group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = "host2:4242" }));
        group.Crash(2);

        group.Loop.RunFor(TimeSpan.FromMinutes(1));
        Task write = group.Create(leader, "after");

        group.Until(() => write.IsCompletedSuccessfully);
        Assert.Equal([1UL], leader.Node.Members.Voters);
    }

    [Fact]
    public void Join_TheLastNewManagerHasNotStartedYet_TheNextOneCannotVoteEither()
    {
        var group = new ReplicatedStores(18, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader);
        group.Start(2, []);
        group.Start(3, []);
        _ = group
            .MembershipClient(2, 1)
            .JoinAsync(new JoinRequest { Addr = "host2:4242" }, cancellationToken: TestContext.Current.CancellationToken);
        group.Until(() => leader.Table.All.Count == 2);
        group.Crash(2);

        ulong id = group.Get(async () => await group.MembershipClient(3, 1).JoinAsync(new JoinRequest { Addr = "host3:4242" })).RaftId;

        Assert.Contains(id, leader.Node.Members.Learners);
    }

    [Fact]
    public void Join_NewManagerRuns_CanVote()
    {
        var group = new ReplicatedStores(15, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        group.Start(2, []);
        ulong id = group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = "host2:4242" })).RaftId;

        // The member starts with the Raft ID it was assigned. In this test, its address has changed too.
        group.Start(id, [ReplicatedStores.Adding(1)], node: 2);
        group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = $"host{id}:4242" }));

        group.Until(() => leader.Node.Members.Voters.Contains(id));
    }

    [Fact]
    public void Join_NewManagerCrashesBeforeItCanVote_TheOnlyManagerContinues()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var group = new ReplicatedStores(seed, 1);
            ReplicatedStores.Member leader = group.Elect();
            group.AddNodes(leader, 2);
            group.Start(2, []);
            ulong id = group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = "host2:4242" })).RaftId;
            ReplicatedStores.Member joiner = group.Start(id, [ReplicatedStores.Adding(1)], node: 2);
            group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = $"host{id}:4242" }));
            group.Until(() => joiner.Node.AppliedIndex > 0);
            group.Loop.RunFor(TimeSpan.FromMilliseconds(5));
            group.Crash(id);

            group.Loop.RunFor(TimeSpan.FromMinutes(1));
            Task write = group.Create(leader, "after");
            group.Until(() => write.IsCompletedSuccessfully);
        }
    }

    [Fact]
    public void RemoveAsync_MemberThatCannotVote_IsDone()
    {
        var group = new ReplicatedStores(16, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        group.Start(2, []);
        ulong id = group.Get(async () => await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = "host2:4242" })).RaftId;
        group.Crash(2);

        group.Get(async () =>
        {
            await leader.Group.RemoveAsync(id);
            return true;
        });

        Assert.True(leader.Table.IsRemoved(id));
    }

    [Fact]
    public void Join_UnreachableAddress_IsRejectedAndChangesNothing()
    {
        var group = new ReplicatedStores(2, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        RpcException rejected = group.Get(async () =>
            await Assert.ThrowsAsync<RpcException>(async () =>
                await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = "nowhere:4242" })
            )
        );
        Assert.Equal(StatusCode.FailedPrecondition, rejected.StatusCode);
        Assert.Contains("cannot be reached at nowhere:4242", rejected.Status.Detail, StringComparison.Ordinal);
        Assert.Single(leader.Table.All);
    }

    [Fact]
    public void Join_NewManagerRespondsLate_FailsAsTemporary_AndTheNextAttemptSucceeds()
    {
        var group = new ReplicatedStores(13, 1);
        group.AddNodes(group.Elect(), 2);
        group.Start(2, []);
        RaftMembership.RaftMembershipClient client = group.MembershipClient(2, 1);
        group.Network.Isolate("host2");

        RpcException late = group.Get(async () =>
            await Assert.ThrowsAsync<RpcException>(async () => await client.JoinAsync(new JoinRequest { Addr = "host2:4242" }))
        );
        Assert.Equal(StatusCode.DeadlineExceeded, late.StatusCode);
        Assert.Contains("did not respond at host2:4242 within 5 s", late.Status.Detail, StringComparison.Ordinal);

        group.Network.Heal();
        JoinResponse joined = group.Get(async () => await client.JoinAsync(new JoinRequest { Addr = "host2:4242" }));
        Assert.Equal(["node1", "node2"], joined.Members.Select(static m => m.NodeId).Order());
    }

    [Theory]
    [InlineData("")]
    [InlineData("host")]
    [InlineData("host:0")]
    [InlineData("host:99999")]
    public void Join_NoAddress_IsRejected(string address)
    {
        var group = new ReplicatedStores(3, 1);
        group.Elect();
        RpcException rejected = group.Get(async () =>
            await Assert.ThrowsAsync<RpcException>(async () =>
                await group.MembershipClient(2, 1).JoinAsync(new JoinRequest { Addr = address })
            )
        );
        Assert.Equal(StatusCode.InvalidArgument, rejected.StatusCode);
    }

    [Fact]
    public void Join_OtherAddressThanBefore_IsTheSameMemberThere()
    {
        var group = new ReplicatedStores(4, 3);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader);
        ulong other = group.Members.Keys.First(id => group.Members[id] != leader);
        ulong leaderId = group.Members.First(m => m.Value == leader).Key;
        group.Start(9, [ReplicatedStores.Adding(other)], other);

        JoinResponse joined = group.Get(async () =>
            await group.MembershipClient(other, leaderId).JoinAsync(new JoinRequest { Addr = "host9:4242" })
        );
        Assert.Equal(other, joined.RaftId);
        Assert.Equal("host9:4242", leader.Table.Find(other)!.Address);
    }

    [Fact]
    public void Leave_OfAnother_IsDenied_OfItselfIsDone()
    {
        var group = new ReplicatedStores(5, 3);
        ReplicatedStores.Member leader = group.Elect();
        ulong leaderId = group.Members.First(m => m.Value == leader).Key;
        ulong[] others = [.. group.Members.Keys.Where(id => id != leaderId)];
        group.Loop.RunFor(TimeSpan.FromSeconds(2));

        RpcException denied = group.Get(async () =>
            await Assert.ThrowsAsync<RpcException>(async () =>
                await group
                    .MembershipClient(others[0], leaderId)
                    .LeaveAsync(new LeaveRequest { Node = new RaftMember { RaftId = others[1] } })
            )
        );
        Assert.Equal(StatusCode.PermissionDenied, denied.StatusCode);

        group.Get(async () =>
            await group.MembershipClient(others[0], leaderId).LeaveAsync(new LeaveRequest { Node = new RaftMember { RaftId = others[0] } })
        );
        Assert.True(leader.Table.IsRemoved(others[0]));
    }

    [Theory]
    [InlineData(5)]
    [InlineData(0)]
    public void RemoveAsync_MajorityWouldBeLost_IsRejected(int secondsAfterCrash)
    {
        var group = new ReplicatedStores(6, 3);
        ReplicatedStores.Member leader = group.Elect();
        ulong leaderId = group.Members.First(m => m.Value == leader).Key;
        ulong[] others = [.. group.Members.Keys.Where(id => id != leaderId)];
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        group.Crash(others[0]);
        group.Loop.RunFor(TimeSpan.FromSeconds(secondsAfterCrash));

        SwarmException rejected = group.Get(async () =>
            await Assert.ThrowsAsync<SwarmException>(() => leader.Group.RemoveAsync(others[1]))
        );
        Assert.Equal(SwarmErrorCode.FailedPrecondition, rejected.Code);
        Assert.NotNull(leader.Table.Find(others[1]));

        // The unreachable manager can be removed.
        group.Get(async () =>
        {
            await leader.Group.RemoveAsync(others[0]);
            return true;
        });
        Assert.True(leader.Table.IsRemoved(others[0]));
    }

    [Fact]
    public void RemoveAsync_MajorityWouldBeLost_ForceRemovesTheMember()
    {
        var group = new ReplicatedStores(17, 3);
        ReplicatedStores.Member leader = group.Elect();
        ulong leaderId = group.Members.First(m => m.Value == leader).Key;
        ulong[] others = [.. group.Members.Keys.Where(id => id != leaderId)];
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        group.Crash(others[0]);
        group.Loop.RunFor(TimeSpan.FromSeconds(5));

        group.Get(async () =>
        {
            await leader.Group.RemoveAsync(others[1], force: true);
            return true;
        });
        Assert.True(leader.Table.IsRemoved(others[1]));

        // The remaining members regain quorum once the crashed one is back.
        group.Start(others[0], [.. Enumerable.Range(1, 3).Select(static id => ReplicatedStores.Adding((ulong)id))]);
        group.Until(() => group.Members[others[0]].Table.IsRemoved(others[1]));
        Assert.Equal(2, group.Members[others[0]].Table.All.Count);
    }

    [Fact]
    public void RemoveAsync_LastOne_IsRejected()
    {
        var group = new ReplicatedStores(7, 1);
        ReplicatedStores.Member leader = group.Elect();
        SwarmException rejected = group.Get(async () => await Assert.ThrowsAsync<SwarmException>(() => leader.Group.RemoveAsync(1)));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, rejected.Code);
        Assert.Contains("last manager", rejected.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void TransferLeadershipAsync_Succeeds_NothingInFlightIsLost()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var group = new ReplicatedStores(seed, 3);
            ReplicatedStores.Member leader = group.Elect();
            group.Loop.RunFor(TimeSpan.FromSeconds(2));
            Task[] creates = [.. Enumerable.Range(0, 50).Select(n => group.Create(leader, $"s{n}"))];
            Assert.True(group.Get(leader.Group.TransferLeadershipAsync));
            group.Until(() => group.LeaderOrNone is { } next && next != leader && creates.All(static c => c.IsCompleted));
            Assert.DoesNotContain(creates, static c =>
                c.Exception?.InnerException is SwarmException { Code: SwarmErrorCode.OutcomeUnknown }
            );
            int made = creates.Count(static c => c.IsCompletedSuccessfully);
            group.Until(() => group.Members.Values.All(m => m.Names.Count() == made));
        }
    }

    [Fact]
    public void TransferLeadershipAsync_OtherMemberFails_NewTermAcceptsCommands()
    {
        for (ulong seed = 1; seed <= 10; seed++)
        {
            var group = new ReplicatedStores(seed, 3);
            ReplicatedStores.Member leader = group.Elect();
            group.Loop.RunFor(TimeSpan.FromSeconds(2));
            ulong term = leader.Writer.LeadingTerm;
            ReplicatedStores.Member next = group.Members.Values.First(m => m != leader);
            group.Network.Isolate(next.Host.Name);

            Assert.False(group.Get(leader.Group.TransferLeadershipAsync), $"seed {seed}");
            group.Until(() => group.Members.Values.Any(m => m.Writer.LeadingTerm > term));
            Task create = group.Create(group.LeaderOrNone!, "after");
            group.Until(() => create.IsCompleted);
            Assert.True(create.IsCompletedSuccessfully, $"seed {seed}: {create.Exception?.InnerException?.Message}");
        }
    }

    [Fact]
    public void Join_SeveralInOneTerm_EachResponseHasAllEarlierMembers()
    {
        for (ulong seed = 1; seed <= 20; seed++)
        {
            var group = new ReplicatedStores(seed, 3);
            ReplicatedStores.Member leader = group.Elect();
            group.AddNodes(leader);
            ulong term = leader.Writer.LeadingTerm;
            ulong leaderId = group.Members.First(m => m.Value == leader).Key;
            ulong other = group.Members.Keys.First(id => id != leaderId);
            group.Start(8, [ReplicatedStores.Adding(other)], other);
            group.Start(9, [ReplicatedStores.Adding(other)], other);
            RaftMembership.RaftMembershipClient client = group.MembershipClient(other, leaderId);
            for (int change = 0; change < 6; change++)
            {
                string address = change % 2 == 0 ? "host8:4242" : "host9:4242";
                JoinResponse joined = group.Get(async () => await client.JoinAsync(new JoinRequest { Addr = address }));
                Assert.Contains(joined.Members, m => m.RaftId == other && m.Addr == address);
            }

            Assert.Equal(term, leader.Writer.LeadingTerm);
        }
    }

    [Fact]
    public void Join_NodeThatWasDemotedMeanwhile_IsRejected()
    {
        var group = new ReplicatedStores(11, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        Want(group, leader, "node2", NodeRole.Worker);
        group.Start(2, []);
        foreach (ulong node in (ulong[])[2, 3])
        {
            RpcException rejected = group.Get(async () =>
                await Assert.ThrowsAsync<RpcException>(async () =>
                    await group.MembershipClient(node, 1).JoinAsync(new JoinRequest { Addr = "host2:4242" })
                )
            );
            Assert.Equal(StatusCode.FailedPrecondition, rejected.StatusCode);
            Assert.Contains("cannot become a manager", rejected.Status.Detail, StringComparison.Ordinal);
        }

        Assert.Single(leader.Table.All);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Member_WhoseNodeIsNoManager_IsTakenOut(bool nodeIsGone)
    {
        var group = new ReplicatedStores(12, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, nodeIsGone ? 1 : 2);
        if (!nodeIsGone)
        {
            Want(group, leader, "node2", NodeRole.Worker);
            group.Until(() => leader.Writer.Committed.Get<Node>("node2")!.Role == NodeRole.Worker);
        }

        // This happens if the demotion is committed between the check and the join.
        group.Start(2, [ReplicatedStores.Adding(1), ReplicatedStores.Adding(2)]);
        Task added = leader.Work.RunAsync(() => leader.Writer.AppendAsync("raft.add", ReplicatedStores.Adding(2)));
        group.Until(() => added.IsCompletedSuccessfully);
        group.Until(() => group.LeaderOrNone is { } now && now.Table.IsRemoved(2));
        Assert.Equal(["node1"], leader.Table.All.Select(static m => m.NodeId));
    }

    [Fact]
    public void Demote_Follower_IsOutOfTheGroupBeforeItsRoleChanges()
    {
        var group = new ReplicatedStores(8, 3);
        ReplicatedStores.Member leader = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        group.AddNodes(leader);
        ulong id = group.Members.Keys.First(id => group.Members[id] != leader);
        Want(group, leader, $"node{id}", NodeRole.Worker);

        bool early = false;
        group.Until(() =>
        {
            bool worker = leader.Writer.Committed.Get<Node>($"node{id}")!.Role == NodeRole.Worker;
            early |= worker && !leader.Table.IsRemoved(id);
            return worker;
        });
        Assert.False(early);
    }

    [Fact]
    public void Demote_Leader_HandsOverFirst_ThenIsTakenOut()
    {
        var group = new ReplicatedStores(9, 3);
        ReplicatedStores.Member leader = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        group.AddNodes(leader);
        ulong id = group.Members.First(m => m.Value == leader).Key;
        Want(group, leader, $"node{id}", NodeRole.Worker);

        group.Until(() =>
            group.LeaderOrNone is { } next
            && next != leader
            && next.Table.IsRemoved(id)
            && next.Writer.Committed.Get<Node>($"node{id}")!.Role == NodeRole.Worker
        );
    }

    [Fact]
    public void Promote_IsOneWrite()
    {
        var group = new ReplicatedStores(10, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        Want(group, leader, "node2", NodeRole.Worker);
        group.Until(() => leader.Writer.Committed.Get<Node>("node2")!.Role == NodeRole.Worker);
        Want(group, leader, "node2", NodeRole.Manager);
        group.Until(() => leader.Writer.Committed.Get<Node>("node2")!.Role == NodeRole.Manager);
    }

    [Fact]
    public void Promote_DemotedNodeStillHasItsManagerCertificate_WaitsForTheWorkerCertificate()
    {
        var group = new ReplicatedStores(15, 1);
        ReplicatedStores.Member leader = group.Elect();
        group.AddNodes(leader, 2);
        Change(group, leader, "node2", static node => node.WithCertificate(
                new Certificate
                {
                    Role = NodeRole.Manager,
                    Status = new IssuanceStatus { State = IssuanceStatus.Types.State.Issued },
                }
            ));
        Want(group, leader, "node2", NodeRole.Worker);
        group.Until(() => leader.Writer.Committed.Get<Node>("node2")!.Role == NodeRole.Worker);

        Want(group, leader, "node2", NodeRole.Manager);
        group.Loop.RunFor(TimeSpan.FromMinutes(1));
        Node waiting = leader.Writer.Committed.Get<Node>("node2")!;
        Assert.Equal((NodeRole.Worker, IssuanceStatus.Types.State.Rotate), (waiting.Role, waiting.Certificate.Status.State));

        Change(group, leader, "node2", static node => node.WithCertificate(new Certificate { Role = NodeRole.Worker }));
        group.Until(() => leader.Writer.Committed.Get<Node>("node2")!.Role == NodeRole.Manager);
    }

    [Fact]
    public void RemoveAsync_Voter_FirstBecomesALearner()
    {
        var group = new ReplicatedStores(16, 2);
        ReplicatedStores.Member leader = group.Elect();
        group.Loop.RunFor(TimeSpan.FromSeconds(2));
        ulong other = group.Members.Keys.First(id => group.Members[id] != leader);
        bool wasLearner = false;

        Task removed = leader.Work.RunAsync(() => leader.Group.RemoveAsync(other));
        group.Until(() =>
        {
            wasLearner |= leader.Node.Members.Learners.Contains(other);
            return removed.IsCompletedSuccessfully;
        });

        Assert.True(wasLearner, "The member was removed in one step. A crash of the leader could leave the group without a majority.");
        Assert.True(leader.Table.IsRemoved(other));
    }

    private static void Want(ReplicatedStores group, ReplicatedStores.Member leader, string node, NodeRole role) =>
        Change(group, leader, node, stored => stored.WithSpec(stored.Spec.WithDesiredRole(role)));

    private static void Change(ReplicatedStores group, ReplicatedStores.Member leader, string node, Func<Node, Node> change)
    {
        Task done = leader.Work.RunAsync(() => leader.Writer.SubmitAsync("change", tx => tx.Update(change(tx.Get<Node>(node)!))));
        group.Until(() => done.IsCompletedSuccessfully);
    }
}
