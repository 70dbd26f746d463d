// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Raft.Tests.Node;

/// <summary>Tests a running member. The seed determines the order in which its work queues run.</summary>
public sealed class RaftNodeTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void ProposeAsync_OnTheLeader_IsAppliedEverywhereInOrder(int seed)
    {
        var group = new SimulatedGroup(seed, 3);
        SimulatedGroup.Member leader = group.Elect();

        Task<object?>[] answers = [.. Enumerable.Range(1, 100).Select(n => leader.Node!.ProposeAsync(Bytes($"{n}")))];
        group.Until(() => answers.All(static answer => answer.IsCompleted));
        group.Until(() => group.Members.Values.All(static member => member.Machine.AppliedCommands.Count == 100));

        Assert.Equal(Enumerable.Range(1, 100), answers.Select(static answer => (int)answer.Result!));
        Assert.All(group.Members.Values, static m =>
            Assert.Equal(Enumerable.Range(1, 100).Select(static n => $"{n}"), m.Machine.AppliedCommands)
        );
    }

    [Fact]
    public void ProposeAsync_OnAFollower_IsRejectedWithTheLeadersName()
    {
        var group = new SimulatedGroup(4, 3);
        SimulatedGroup.Member leader = group.Elect();
        SimulatedGroup.Member follower = group.Members.Values.First(member => member != leader);
        group.Until(() => follower.Node!.Leader == leader.Id);

        Task<object?> answer = follower.Node!.ProposeAsync(Bytes("no"));
        group.Until(() => answer.IsCompleted);

        var rejected = Assert.IsType<RaftException>(answer.Exception!.InnerException);
        Assert.Equal((RaftErrorCode.NotLeader, leader.Id), (rejected.Code, rejected.Leader));
    }

    [Fact]
    public void Receive_BeforeTheMemberBegins_WaitsForThat()
    {
        var group = new SimulatedGroup(7, 3);
        SimulatedGroup.Member leader = group.Elect();
        SimulatedGroup.Member follower = group.Members.Values.First(member => member != leader);
        group.Crash(follower.Id);

        // The leader doesn't wait for the other member to start. It sends messages as soon as the member can receive them.
        group.BeforeStart = node =>
        {
            node.SetTickInterval(TimeSpan.FromMilliseconds(50));
            group.Run(500);
            Assert.Equal(0ul, node.AppliedIndex);
        };
        group.Start(follower.Id);

        Task<object?> said = leader.Node!.ProposeAsync(Bytes("after"));
        group.Until(() => said.IsCompleted && follower.Machine.AppliedCommands.Count == 1);
        Assert.Equal(["after"], follower.Machine.AppliedCommands);
    }

    [Fact]
    public void SetTickInterval_WithLeaseReads_IsRejected()
    {
        var member = new SingleMember(3, static o => o.Core.ReadMode = ReadMode.Lease);
        Assert.Throws<InvalidOperationException>(() => member.Node.SetTickInterval(TimeSpan.FromSeconds(1)));
        member.Node.SetTickInterval(TimeSpan.FromMilliseconds(100));
        Assert.Equal(TimeSpan.FromSeconds(1), member.Node.ElectionTimeout);
    }

    [Fact]
    public void StartedLeading_ComesAfterAllCommittedEntries()
    {
        var group = new SimulatedGroup(5, 3);
        SimulatedGroup.Member first = group.Elect();
        Task<object?> said = first.Node!.ProposeAsync(Bytes("before"));
        group.Until(() => said.IsCompleted);

        group.Crash(first.Id);
        SimulatedGroup.Member second = group.Elect();

        Assert.Equal(["before"], second.Machine.AppliedCommands);
        Assert.Equal(second.Node!.LeadingTerm, second.Machine.StartedTerms.Single().Term);
        Assert.Equal(second.Node.AppliedIndex, second.Machine.StartedTerms.Single().Last);
    }

    [Fact]
    public void ProposeAsync_LeaderIsCutOff_OutcomeIsKnownOnceItHears()
    {
        var group = new SimulatedGroup(6, 3);
        SimulatedGroup.Member old = group.Elect();
        group.Until(() => group.Members.Values.All(m => m.Node!.Leader == old.Id));
        ulong[] others = [.. group.Members.Keys.Where(id => id != old.Id)];
        foreach (ulong other in others)
        {
            group.Cut.Add((old.Id, other));
            group.Cut.Add((other, old.Id));
        }

        Task<object?> lost = old.Node!.ProposeAsync(Bytes("lost"));
        group.Until(() => others.Any(id => group.Members[id].Node!.LeadingTerm > 0));
        group.Until(() => lost.IsCompleted);
        var rejected = Assert.IsType<RaftException>(lost.Exception!.InnerException);
        Assert.Contains(rejected.Code, (RaftErrorCode[])[RaftErrorCode.OutcomeUnknown, RaftErrorCode.NotLeader]);

        SimulatedGroup.Member next = group.Members[others.First(id => group.Members[id].Node!.LeadingTerm > 0)];
        Task<object?> kept = next.Node!.ProposeAsync(Bytes("kept"));
        group.Until(() => kept.IsCompleted);
        group.Cut.Clear();
        group.Until(() => old.Machine.AppliedCommands.Count == 1);
        Assert.Equal(["kept"], old.Machine.AppliedCommands);
        Assert.Single(old.Machine.EndedTerms);
    }

    [Fact]
    public void ProposeAt_WrongPlace_NothingIsAppendedThenOrBehind()
    {
        var group = new SimulatedGroup(7, 1);
        SimulatedGroup.Member leader = group.Elect();
        (ulong term, ulong last) = leader.Machine.StartedTerms.Single();
        List<(int, RaftErrorCode)> rejected = [];

        leader.Node!.ProposeAt(term, last + 1, Bytes("1"), EntryType.Normal, why => rejected.Add((1, why)));
        leader.Node.ProposeAt(term, last + 3, Bytes("2"), EntryType.Normal, why => rejected.Add((2, why)));
        leader.Node.ProposeAt(term, last + 4, Bytes("3"), EntryType.Normal, why => rejected.Add((3, why)));
        leader.Node.ProposeAt(term + 1, last + 2, Bytes("4"), EntryType.Normal, why => rejected.Add((4, why)));
        group.Until(() => rejected.Count == 3 && leader.Machine.AppliedCommands.Count == 1);

        Assert.Equal([(2, RaftErrorCode.NotLeader), (3, RaftErrorCode.NotLeader), (4, RaftErrorCode.NotLeader)], rejected);
        Assert.Equal(["1"], leader.Machine.AppliedCommands);
    }

    [Theory]
    [InlineData(EntryType.ConfChange)]
    [InlineData(EntryType.ConfChangeV2)]
    [InlineData((EntryType)3)]
    public void ProposeAt_ChangeThatIsNone_IsRejectedAtOnce(EntryType type)
    {
        var member = new SingleMember(1);
        member.Lead();
        ulong next = member.Node.AppliedIndex + 1;

        Assert.Throws<ArgumentException>(() => member.Node.ProposeAt(member.Node.Term, next, new byte[] { 0xff }, type, static _ => { }));

        member.Run();
        Assert.True(member.Propose("fine").IsCompletedSuccessfully);
        Assert.Equal(next, member.Node.AppliedIndex);
    }

    [Fact]
    public void ReadBarrierAsync_OnAFollower_HoldsWhatWasAnsweredBefore()
    {
        var group = new SimulatedGroup(8, 3);
        SimulatedGroup.Member leader = group.Elect();
        SimulatedGroup.Member follower = group.Members.Values.First(member => member != leader);
        group.Until(() => follower.Node!.Leader == leader.Id);
        for (int i = 0; i < 20; i++)
        {
            Task<object?> said = leader.Node!.ProposeAsync(Bytes($"{i}"));
            group.Until(() => said.IsCompleted);
            Task barrier = follower.Node!.ReadBarrierAsync();
            group.Until(() => barrier.IsCompleted);
            Assert.True(barrier.IsCompletedSuccessfully);
            Assert.Equal(i + 1, follower.Machine.AppliedCommands.Count);
        }
    }

    [Fact]
    public void Snapshots_AreTaken_TheLogStaysShort_AndANewcomerGetsOne()
    {
        var group = new SimulatedGroup(9, 3, o =>
        {
            o.SnapshotEntries = 50;
            o.KeepEntries = 10;
        });
        SimulatedGroup.Member leader = group.Elect();
        Say(group, leader, 300);
        group.Until(() => leader.Storage.SnapshotIndex >= 250 && leader.Storage.EntryCount < 120);

        group.Join(4);
        Task<object?> joined = leader.Node!.ChangeMembersAsync(new ConfChange(ConfChangeType.AddNode, 4));
        group.Until(() => joined.IsCompleted);
        Assert.True(joined.IsCompletedSuccessfully);
        group.Until(() => group.Members[4].Machine.AppliedCommands.Count == 300);

        Assert.Equal(1, group.Members[4].Machine.Restored);
        Assert.Equal(leader.Machine.AppliedCommands, group.Members[4].Machine.AppliedCommands);
        Assert.True(group.Members[4].Machine.Members!.IsVoter(4));
    }

    [Fact]
    public void Restart_FromSnapshotAndLog_StateIsTheSame()
    {
        var group = new SimulatedGroup(10, 3, o =>
        {
            o.SnapshotEntries = 50;
            o.KeepEntries = 10;
        });
        SimulatedGroup.Member leader = group.Elect();
        Say(group, leader, 130);
        group.Until(() => group.Members.Values.All(static m => m.Storage.SnapshotIndex > 0));
        foreach (ulong id in group.Members.Keys.ToArray())
        {
            group.Crash(id);
        }

        foreach (ulong id in group.Members.Keys)
        {
            group.Start(id);
        }

        leader = group.Elect();
        Assert.Equal(130, leader.Machine.AppliedCommands.Count);
        Assert.True(leader.Machine.Restored >= 1);
    }

    [Fact]
    public void DiskFails_MemberStopsAtOnceAndAcknowledgesNothing()
    {
        var group = new SimulatedGroup(11, 1);
        SimulatedGroup.Member leader = group.Elect();
        leader.Storage.Failure = new IOException("no space left on device");

        Task<object?> answer = leader.Node!.ProposeAsync(Bytes("never"));
        group.Until(() => answer.IsCompleted && leader.Machine.Failures.Count == 1);

        Assert.Equal(RaftErrorCode.Stopped, Assert.IsType<RaftException>(answer.Exception!.InnerException).Code);
        Assert.Equal("no space left on device", leader.Machine.Failures[0].Message);
        Assert.Single(leader.Machine.EndedTerms);
        Assert.Empty(leader.Machine.AppliedCommands);
        Task<object?> later = leader.Node.ProposeAsync(Bytes("later"));
        Assert.Equal(RaftErrorCode.Stopped, Assert.IsType<RaftException>(later.Exception!.InnerException).Code);
    }

    [Fact]
    public void DiskFails_OnAFollower_ReportsNoLeader()
    {
        var group = new SimulatedGroup(16, 3);
        SimulatedGroup.Member leader = group.Elect();
        SimulatedGroup.Member follower = group.Members.Values.First(member => member != leader);
        group.Until(() => follower.Machine.Leader == leader.Id);
        follower.Storage.Failure = new IOException("broken");
        Task<object?> answer = leader.Node!.ProposeAsync(Bytes("one"));
        group.Until(() => answer.IsCompleted && follower.Machine.Failures.Count == 1);

        Assert.Equal(0UL, follower.Node!.Leader);
        Assert.Equal(0UL, follower.Machine.Leader);
    }

    [Fact]
    public void Stop_WhatWaitedForItsTurn_IsAnswered()
    {
        for (int seed = 1; seed <= 20; seed++)
        {
            var group = new SimulatedGroup(seed, 1);
            SimulatedGroup.Member leader = group.Elect();
            leader.Storage.Failure = new IOException("broken");
            Task<object?> fatal = leader.Node!.ProposeAsync(Bytes("one"));
            List<Task> asked = [];
            while (leader.Machine.Failures.Count == 0)
            {
                asked.AddRange([leader.Node.GetStatusAsync(), leader.Node.ReadBarrierAsync(), leader.Node.ProposeAsync(Bytes("two"))]);
                group.Run(1);
            }

            group.Until(() => fatal.IsCompleted && asked.TrueForAll(static task => task.IsCompleted));
        }
    }

    [Fact]
    public void ChangeMembersAsync_AskedAsSoonAsTheLastOneIsHeardOf_IsMade()
    {
        for (int seed = 1; seed <= 20; seed++)
        {
            var group = new SimulatedGroup(seed, 1);
            SimulatedGroup.Member leader = group.Elect();
            List<Task<object?>> changes = [];
            void Next() =>
                changes.Add(leader.Node!.ChangeMembersAsync(new ConfChange(ConfChangeType.AddLearnerNode, (ulong)changes.Count + 2)));
            leader.Machine.OnMembersChanged = () =>
            {
                if (changes.Count < 5)
                {
                    Next();
                }
            };
            Next();
            group.Until(() => changes.TrueForAll(static change => change.IsCompleted));
            Assert.All(changes, change =>
                Assert.True(change.IsCompletedSuccessfully, $"seed {seed}: {change.Exception?.InnerException?.Message}")
            );
            Assert.Equal([2UL, 3, 4, 5, 6], leader.Machine.Members!.Learners);
        }
    }

    [Fact]
    public void SetSnapshotLimits_CountsFromThenOn()
    {
        var group = new SimulatedGroup(17, 1, static o =>
        {
            o.SnapshotEntries = 1000;
            o.KeepEntries = 100;
        });
        SimulatedGroup.Member leader = group.Elect();
        Say(group, leader, 100);
        Assert.Equal(0UL, leader.Storage.SnapshotIndex);

        leader.Node!.SetSnapshotLimits(20, 3);
        Say(group, leader, 1);
        group.Until(() => leader.Storage.SnapshotIndex > 100);
        Assert.InRange(leader.Storage.EntryCount, 3, 5);
        Assert.Throws<ArgumentOutOfRangeException>(() => leader.Node.SetSnapshotLimits(0, 3));
        Assert.Throws<ArgumentOutOfRangeException>(() => leader.Node.SetSnapshotLimits(1, -1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DiskFails_WhileASnapshotArrives_MemberStops(bool atTheEnd)
    {
        var group = new SimulatedGroup(15, 3);
        SimulatedGroup.Member member = group.Members[2];
        var message = new RaftMessage
        {
            Type = MessageType.MsgSnap,
            From = 1,
            To = 2,
            Term = 9,
            Snapshot = new SnapshotMetadata(100, 9, new ConfState([1, 2, 3])),
        };
        member.Storage.Failure = atTheEnd ? null : new IOException("broken");
        Assert.Throws<IOException>(() =>
        {
            using RaftIncomingSnapshot incoming = member.Node!.BeginSnapshot(message);
            member.Storage.Failure = new IOException("broken");
            incoming.Complete();
        });
        group.Until(() => member.Machine.Failures.Count == 1);
        Assert.Equal("broken", member.Machine.Failures[0].Message);
    }

    [Fact]
    public void StateMachineThrows_MemberStopsWithItsReason()
    {
        var group = new SimulatedGroup(12, 1);
        SimulatedGroup.Member leader = group.Elect();
        Task<object?> answer = leader.Node!.ProposeAsync(Bytes("throw"));
        group.Until(() => answer.IsCompleted && leader.Machine.Failures.Count == 1);
        Assert.IsType<InvalidOperationException>(leader.Machine.Failures[0]);
    }

    [Fact]
    public void Waiting_BeyondItsBound_IsRejectedAsBusy()
    {
        var group = new SimulatedGroup(13, 1, static o => o.MaxPendingRequests = 3);
        SimulatedGroup.Member leader = group.Elect();
        Task<object?>[] answers = [.. Enumerable.Range(0, 5).Select(n => leader.Node!.ProposeAsync(Bytes($"{n}")))];
        group.Until(() => answers.All(static answer => answer.IsCompleted));
        Assert.Equal(3, answers.Count(static answer => answer.IsCompletedSuccessfully));
        Assert.All(answers[3..], static a => Assert.Equal(RaftErrorCode.Busy, ((RaftException)a.Exception!.InnerException!).Code));
    }

    [Fact]
    public void Writes_OfManyCallers_AreTakenTogether()
    {
        var group = new SimulatedGroup(14, 1);
        SimulatedGroup.Member leader = group.Elect();
        int before = leader.Storage.Writes;
        Say(group, leader, 1000);
        Assert.InRange(leader.Storage.Writes - before, 1, 100);
    }

    private static void Say(SimulatedGroup group, SimulatedGroup.Member leader, int count)
    {
        Task<object?>[] answers = [.. Enumerable.Range(1, count).Select(n => leader.Node!.ProposeAsync(Bytes($"{n}")))];
        group.Until(() => answers.All(static answer => answer.IsCompleted));
        Assert.All(answers, static answer => Assert.True(answer.IsCompletedSuccessfully));
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
