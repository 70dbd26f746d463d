// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Manager.Internal;
using Swarm.Raft;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Consensus;

/// <summary>Tests how many members must report a removal before a manager accepts it.</summary>
public sealed class RaftMemberTableTests
{
    [Fact]
    public void Snapshot_KeepsWhetherAMajorityAgreedToARemoval()
    {
        var sender = new RaftMemberTable();
        var receiver = new RaftMemberTable();
        sender.Remove(8);
        sender.Remove(9, byQuorum: true);

        receiver.Reset([], sender.ToSnapshot().Removed);

        Assert.Equal([8UL, 9UL], receiver.RemovedIds);
        Assert.Equal((false, true), (receiver.IsRemovedByQuorum(8), receiver.IsRemovedByQuorum(9)));
    }

    [Fact]
    public void Removed_OnlyOnceMostOfTheOthersSaySo()
    {
        var members = new RaftMemberTable();
        members.Reset([.. Enumerable.Range(1, 5).Select(static id => new RaftMember { RaftId = (ulong)id, NodeId = $"n{id}" })], []);
        int raised = 0;
        members.Removed += (_, _) => raised++;

        // A duplicate report, a report from an unknown member, and reports from only half of the members are not enough.
        members.ReportRemoved(2, withNode: true);
        members.ReportRemoved(2, withNode: true);
        members.ReportRemoved(9, withNode: true);
        members.ReportRemoved(3, withNode: false);
        Assert.Equal((0, false), (raised, members.IsNodeRemoved));

        members.ReportRemoved(4, withNode: true);
        Assert.Equal((1, false), (raised, members.IsNodeRemoved));
        members.ReportRemoved(3, withNode: true);
        Assert.True(members.IsNodeRemoved);

        members.ReportMember(4);
        Assert.False(members.IsNodeRemoved);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task RemovalReportOfOneMember_IsEnough_IfAMajorityAgreed(bool isForced)
    {
        var reporting = new RaftMemberTable();
        reporting.Apply(isForced ? new ConfChange(ConfChangeType.RemoveNode, 1) : RaftMemberTable.CreateRemoval(ManagerOnDisk.MemberOf(1)));

        var call = new TestCallContext(default);
        call.SetCaller(new CallerIdentity(CallerRole.Worker, "demoted"));

        ExchangeResponse response = await new ManagerLocatorService(reporting, 2, "two:1").Exchange(
            new ExchangeRequest { RaftId = 1 },
            call
        );

        Assert.Equal((true, !isForced), (response.Removed, response.RemovedByQuorum));
    }

    [Fact]
    public void Removal_ItsContextIsAMember_AsSwarmKitRequires()
    {
        RaftMember removed = ManagerOnDisk.MemberOf(1);

        ConfChange change = RaftMemberTable.CreateRemoval(removed);

        Assert.Equal(removed, RaftMember.Parser.ParseFrom(change.Context.Span));
    }

    [Fact]
    public void ReportedManager_IsFound_UntilTheLogContainsItOrItsRemoval()
    {
        var members = new RaftMemberTable();
        members.Reset(
            [
                new RaftMember
                {
                    RaftId = 1,
                    NodeId = "n1",
                    Addr = "one:1",
                },
            ],
            [9]
        );

        members.ReportManager(2, "n2", "two:1");
        Assert.Equal("two:1", members.Find(2)!.Address);
        Assert.Single(members.All);

        // A node has only one Raft ID at a time.
        members.ReportManager(3, "n2", "two:2");
        Assert.Null(members.Find(2));
        Assert.Equal("two:2", members.Find(3)!.Address);

        members.ReportManager(9, "n9", "nine:1");
        Assert.Null(members.Find(9));

        members.AddOrUpdate(
            new RaftMember
            {
                RaftId = 3,
                NodeId = "n2",
                Addr = "two:3",
            }
        );
        Assert.Equal("two:3", members.Find(3)!.Address);
        members.Remove(3);
        Assert.Null(members.Find(3));
    }

    [Fact]
    public void ReportedAddress_IsUsed_UntilTheLogContainsAnotherAddress()
    {
        var members = new RaftMemberTable();
        members.Reset(
            [
                new RaftMember
                {
                    RaftId = 1,
                    NodeId = "n1",
                    Addr = "old:1",
                },
            ],
            []
        );
        int changes = 0;
        members.Changed += (_, _) => changes++;

        members.ReportAddress(1, "new:1");
        members.ReportAddress(1, "new:1");
        members.ReportAddress(2, "unknown:1");

        Assert.Equal(1, changes);
        Assert.Equal(("new:1", "old:1"), (members.Find(1)!.Address, members.All[0].Addr));

        // A snapshot with the known address contains nothing new.
        members.Reset([.. members.All], []);
        Assert.Equal("new:1", members.Find(1)!.Address);
        members.AddOrUpdate(
            new RaftMember
            {
                RaftId = 1,
                NodeId = "n1",
                Addr = "newer:1",
            }
        );
        Assert.Equal("newer:1", members.Find(1)!.Address);
    }
}
