// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Internal;

namespace Swarm.Raft.Hosting.Tests;

/// <summary>Tests how members with empty directories bootstrap. Each test controls who queries whom, and when.</summary>
public sealed class MemberBootstrapTests
{
    private readonly SortedDictionary<ulong, string> _configured = new()
    {
        [1] = "a:1",
        [2] = "b:1",
        [3] = "c:1",
    };
    private readonly Dictionary<ulong, MemberBootstrap> _members = [];
    private ulong _random = 1;

    public MemberBootstrapTests()
    {
        foreach (ulong id in _configured.Keys)
        {
            Empty(id);
        }
    }

    [Fact]
    public void Bootstrap_NeedsEveryMemberOnce()
    {
        for (int i = 0; i < 5; i++)
        {
            Ask(1, 2);
            Ask(2, 1);
        }

        Assert.False(_members[1].IsDecided || _members[2].IsDecided);
        Assert.Equal([3UL], _members[1].Missing);

        AskAll();
        AskAll();
        AskAll();

        Assert.All(_members, static m => Assert.Equal(m.Key, m.Value.Record.Id));
        Assert.Single(_members.Values.Select(static m => m.Record.History).Distinct());
    }

    [Fact]
    public void MemberWithAnEmptyDirectory_NeverUsesItsOldId()
    {
        AskAll();
        AskAll();
        AskAll();
        ulong history = _members[1].Record.History;
        Empty(2);

        // The group has no leader, so it cannot replace the member yet.
        Ask(2, 3);
        Assert.False(_members[2].IsDecided);
        Ask(2, 3, leader: 1);

        Assert.Equal((history, _members[2].Record.Directory), (_members[2].Record.History, _members[2].Record.Id));
        Assert.DoesNotContain(_members[2].Record.Id, _configured.Keys);
    }

    [Fact]
    public void TwoEmptyDirectories_DoNotStartAGroup_IfTheThirdMemberHasOne()
    {
        AskAll();
        AskAll();
        AskAll();
        Empty(1);
        Empty(2);

        for (int i = 0; i < 5; i++)
        {
            Ask(1, 2);
            Ask(2, 1);
            Ask(1, 3);
            Ask(2, 3);
        }

        Assert.False(_members[1].IsDecided || _members[2].IsDecided);
        Assert.Equal([1UL, 2UL], MemberReport.FindLostQuorum(_configured.ToDictionary(static m => m.Value, m => Report(m.Key, 0))));
    }

    [Fact]
    public void MemberThatAcceptedTheList_StartsWithIt_AlsoIfTheFirstMemberIsLost()
    {
        // Everyone accepts member 1's list, and member 1 then starts with member 2. Member 3 doesn't see this.
        AskAll();
        Ask(1, 2);
        Ask(1, 3);
        Ask(2, 1);
        Assert.Equal((true, true, false), (_members[1].IsDecided, _members[2].IsDecided, _members[3].IsDecided));
        Empty(1);

        // Member 1 knows nothing, but member 3 learns from member 2 that the list was used.
        Ask(1, 3);
        Ask(3, 1);
        Ask(3, 2);

        Assert.Equal((3UL, _members[2].Record.History), (_members[3].Record.Id, _members[3].Record.History));
        Ask(1, 3);
        Assert.False(_members[1].IsDecided);
    }

    [Fact]
    public void MemberThatAcceptedTheList_StartsWithIt_AlsoIfOnlyAMemberThatJoinedLaterResponds()
    {
        AskAll();
        var joined = new DirectoryRecord(99) { History = _members[1].Record.History, Id = 99 };
        MemberReport report = Report(1, 1) with { Record = joined, Members = [new ReportedMember(3, true, "c:1")] };

        _members[3].Receive("d:1", report, _members[3].Version);

        Assert.Equal(3UL, _members[3].Record.Id);
    }

    [Fact]
    public void Members_ThatKnowAGroup_DoNotStartAnotherOne_AlsoIfItNoLongerResponds()
    {
        AskAll();
        AskAll();
        MemberReport added = Report(1, 0);
        Empty(1);
        Empty(2);
        Empty(3);

        // All configured members are empty, but a member that was added later responds once.
        _members[2].Receive("d:1", added with { ConfiguredId = 4 }, _members[2].Version);
        _members[2].Receive("d:1", null, _members[2].Version);
        AskAll();
        AskAll();
        AskAll();

        Assert.DoesNotContain(_members.Values, static m => m.IsDecided);
    }

    [Fact]
    public void Response_ToAnEarlierQuestion_IsIgnored()
    {
        AskAll();
        MemberReport late = Report(2, 0);
        int version = _members[1].Version;
        Empty(2);
        Ask(1, 3);
        Ask(1, 2);
        Assert.NotEqual(version, _members[1].Version);

        _members[1].Receive("b:1", late, version);

        Assert.Equal(_members[2].Record.Directory, _members[1].Record.First[2].Directory);
    }

    [Fact]
    public void MemberThatJoins_WaitsForAnInvitation_AndReturnsWithANewIdIfItLosesItsDirectory()
    {
        AskAll();
        AskAll();
        AskAll();
        Join(4);
        Ask(4, 1, leader: 1);
        Assert.False(_members[4].IsDecided);
        _members[4].Invite(_members[1].Record.History, 4);
        Assert.Equal(4UL, _members[4].Record.Id);

        _configured[4] = "d:1";
        Join(4);
        Ask(4, 1, leader: 1);

        Assert.Equal(_members[4].Record.Directory, _members[4].Record.Id);
    }

    [Fact]
    public void SingleMember_StartsAlone()
    {
        var alone = new MemberBootstrap(1, new Dictionary<ulong, string>(), joins: false, null, () => ++_random << 13);

        Assert.Equal(1UL, alone.Record.Id);
        Assert.True(alone.Record.IsFirst(1));
    }

    [Fact]
    public void SingleMember_WithAnAddress_DoesNotStartAlone_IfAGroupKnowsIt()
    {
        AskAll();
        AskAll();
        _members[1] = new MemberBootstrap(1, new Dictionary<ulong, string> { [1] = "a:1" }, joins: false, null, () => ++_random << 13);
        Ask(1, 2);

        _members[1].StartAlone();
        Assert.False(_members[1].IsDecided);
        Ask(1, 2, leader: 3);

        Assert.Equal(_members[1].Record.Directory, _members[1].Record.Id);
    }

    [Fact]
    public void VotersThatMoved_AreNotLost_IfOtherProgramsHaveTheirEarlierAddresses()
    {
        AskAll();
        AskAll();
        AskAll();
        var reports = new Dictionary<string, MemberReport>
        {
            ["a:1"] = Report(1, 0),
            ["b:2"] = Report(2, 0),
            ["c:2"] = Report(3, 0),
        };
        Empty(2);
        Empty(3);
        reports["b:1"] = Report(2, 0);
        reports["c:1"] = Report(3, 0);

        Assert.Empty(MemberReport.FindLostQuorum(reports));
    }

    [Fact]
    public void LostMajority_OfTheFormerVoters_IsReported_IfTheirReplacementIsNotComplete()
    {
        // Member 5 replaces member 1. Member 2 was lost before the others found out.
        var members = new ConfState([2, 3, 4, 5], votersOutgoing: [1, 2, 3, 4]);
        ReportedMember[] reported = [.. members.AllIds().Select(id => ReportedMember.Create(members, id, id == 5 ? "1" : $"{id}"))];
        MemberReport Create(ulong address, ulong id) =>
            MemberReport.Decode(
                new MemberReport(address, new DirectoryRecord(99 + address) { Id = id }) { Members = id == 0 ? [] : reported }.Encode()
            );

        Assert.Equal(
            [1UL, 2UL],
            MemberReport.FindLostQuorum(
                new Dictionary<string, MemberReport>
                {
                    ["1"] = Create(1, 5),
                    ["2"] = Create(2, 0),
                    ["3"] = Create(3, 3),
                    ["4"] = Create(4, 4),
                }
            )
        );
    }

    [Fact]
    public void MemberThatContinuesAlone_IsTheVoterWithTheLongestLog()
    {
        static MemberReport Create(ulong id, ulong applied, ulong term, ulong index, bool isVoter = true) =>
            MemberReport.Decode(
                new MemberReport(id, new DirectoryRecord(id) { Id = id })
                {
                    Applied = applied,
                    Last = (term, index),
                    Members = [new ReportedMember(id, isVoter, "a:1")],
                }.Encode()
            );

        // Member 2 has an acknowledged entry, but doesn't know yet that it is committed. Member 4 cannot vote.
        MemberReport latest = MemberReport.FindLatest([
            Create(1, 8, 2, 9),
            Create(2, 7, 3, 8),
            Create(3, 7, 3, 7),
            Create(4, 8, 3, 9, isVoter: false),
        ]);

        Assert.Equal(2UL, latest.ConfiguredId);
    }

    [Fact]
    public void MemberThatStillRuns_IsNotReplaced()
    {
        static ConfChangeV2? Replace(bool isRunning) =>
            MembershipRules.Replace(
                new RaftStatus
                {
                    Id = 1,
                    HardState = new HardState(1, 1, 5),
                    SoftState = new SoftState(1, RaftRole.Leader),
                    Configuration = new ConfState([1, 2, 3]),
                    Members =
                    [
                        new MemberStatus
                        {
                            Id = 2,
                            Match = 5,
                            RecentActive = isRunning,
                        },
                    ],
                },
                99,
                [2],
                default
            );

        Assert.Null(Replace(isRunning: true));
        Assert.Equal([new ConfChangeSingle(ConfChangeType.AddLearnerNode, 99)], Replace(isRunning: false)!.Changes);
    }

    private void Empty(ulong id) => _members[id] = new MemberBootstrap(id, _configured, joins: false, null, () => ++_random << 13);

    private void Join(ulong id) =>
        _members[id] = new MemberBootstrap(id, new Dictionary<ulong, string> { [id] = "d:1" }, joins: true, null, () => ++_random << 13);

    private void AskAll()
    {
        foreach (ulong by in _configured.Keys)
        {
            foreach (ulong of in _configured.Keys.Where(id => id != by))
            {
                Ask(by, of);
            }
        }
    }

    private void Ask(ulong by, ulong of, ulong leader = 0) =>
        _members[by].Receive(_configured[of], MemberReport.Decode(Report(of, leader).Encode()), _members[by].Version);

    private MemberReport Report(ulong id, ulong leader) =>
        new(id, _members[id].Record)
        {
            Leader = leader,
            Applied = 7,
            Members = _members[id].IsDecided ? [.. _configured.Select(static m => new ReportedMember(m.Key, true, m.Value))] : [],
        };
}
