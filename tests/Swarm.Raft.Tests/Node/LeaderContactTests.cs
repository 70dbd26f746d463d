// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Tests.Node;

public sealed class LeaderContactTests
{
    private readonly Dictionary<ulong, LeaderContact> _contacts = [];
    private readonly List<ulong> _notified = [];

    [Fact]
    public void Pause_ExpiresTheLeaderBeforeAnyQueueRuns_AndTheTermIsNotRevived()
    {
        SimulatedGroup group = Start(3);
        RaftNode leader = group.Elect().Node!;
        ulong term = leader.Term;
        group.Run(1000);
        Assert.All(_contacts.Values, contact => Assert.Equal((leader.Id, term), contact.Current));

        group.Time.Advance(leader.ElectionTimeout);

        Assert.All(_contacts.Values, static contact => Assert.Equal(0UL, contact.Current.Leader));
        group.Until(() => _contacts[leader.Id].Current.Leader != 0);
        Assert.True(_contacts[leader.Id].Current.Term > term);
    }

    [Fact]
    public void IsolatedLeader_IsNotifiedPromptly_EvenIfItsStateMachineHangs()
    {
        SimulatedGroup group = Start(3);
        SimulatedGroup.Member leader = group.Elect();
        group.Run(200);
        leader.WorkQueues[2].Dead = true;
        group.Cut.UnionWith(group.Members.Keys.Select(id => (id, leader.Id)));
        long cut = group.Time.GetTimestamp();
        _notified.Clear();

        group.Until(() => _notified.Contains(leader.Id));

        Assert.Equal(0UL, _contacts[leader.Id].Current.Leader);
        Assert.InRange(group.Time.GetElapsedTime(cut).TotalSeconds, 0.7, 1.3);
    }

    [Fact]
    public void SoleVoter_NeverExpires()
    {
        SimulatedGroup group = Start(1);
        ulong term = group.Elect().Node!.Term;

        group.Time.Advance(TimeSpan.FromMinutes(1));
        group.Run(10);

        Assert.Equal((1UL, term), _contacts[1].Current);
    }

    private SimulatedGroup Start(int members)
    {
        var group = new SimulatedGroup(1, members);
        foreach (SimulatedGroup.Member member in group.Members.Values)
        {
            _contacts.Add(member.Id, new LeaderContact(member.Node!, () => _notified.Add(member.Id)));
        }

        return group;
    }
}
