// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Core;

/// <summary>Tests when a member starts an election.</summary>
public sealed class ElectionTimerTests
{
    [Fact]
    public void VotesRejected_AgainAndAgain_DoNotKeepAMemberFromStanding()
    {
        RawNode node = Make();
        Work(node);
        for (int i = 0; i < 100 && node.Role == RaftRole.Follower; i++)
        {
            node.Tick();
            if (i % 5 == 4)
            {
                // This candidate has a shorter log, so it cannot win.
                node.Step(
                    new RaftMessage
                    {
                        Type = MessageType.MsgVote,
                        From = 2,
                        To = 1,
                        Term = node.Term + 1,
                        LogTerm = 1,
                        Index = 3,
                    }
                );
            }

            Work(node);
        }

        Assert.Equal(RaftRole.Candidate, node.Role);
    }

    [Theory]
    [InlineData(60, 1, 25)]
    [InlineData(10, 3, 100)]
    public void SilenceOfTheLeader_Once_DoesNotSlowTheNextElection_ASlowLeaderDoes(int silence, int times, int max)
    {
        RawNode node = Make();
        for (int i = 0; i < 5 + times; i++)
        {
            node.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeat,
                    From = 2,
                    To = 1,
                    Term = 3,
                }
            );
            Work(node);
            for (int tick = i < 5 ? 1 : silence; tick > 0 && node.Leader == 2; tick--)
            {
                node.Tick();
                Work(node);
            }
        }

        node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 2,
                To = 1,
                Term = node.Term,
            }
        );
        Work(node);
        int waited = 0;
        while (node.Role == RaftRole.Follower && waited < 1000)
        {
            node.Tick();
            Work(node);
            waited++;
        }

        Assert.InRange(waited, times > 1 ? 50 : 10, max);
    }

    [Fact]
    public void SilenceOfTheLeader_Twice_DelaysTheNextElectionByAFewTimeouts()
    {
        RawNode node = Make(preVote: true);
        for (int i = 0; i < 3; i++)
        {
            node.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeat,
                    From = 2,
                    To = 1,
                    Term = 3,
                }
            );
            for (int tick = i < 2 ? 60 : 100; tick > 0; tick--)
            {
                Work(node);
                node.Tick();
            }
        }

        Assert.Equal(0UL, node.Leader);
    }

    [Theory]
    [InlineData(20, 45, 100)]
    [InlineData(400, 10, 20)]
    public void HeartbeatsForReads_HideTheIntervalForAWhile(int ticks, int min, int max)
    {
        RawNode node = Make();
        for (int i = 0; i < 5; i++)
        {
            ReceiveHeartbeat(9, default);
        }

        for (int i = 0; i < ticks; i++)
        {
            ReceiveHeartbeat(1, new byte[8]);
        }

        int waited = 0;
        for (; node.Role == RaftRole.Follower; waited++)
        {
            node.Tick();
        }

        Assert.InRange(waited, min, max);

        void ReceiveHeartbeat(int after, ReadOnlyMemory<byte> round)
        {
            for (; after > 0; after--)
            {
                node.Tick();
            }

            node.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgHeartbeat,
                    From = 2,
                    To = 1,
                    Term = 3,
                    Context = round,
                }
            );
            Work(node);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LeaderOfAnOldTerm_ReceivesTheNewTerm(bool checkQuorum)
    {
        RawNode node = Make(checkQuorum);
        Work(node);
        node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 2,
                To = 1,
                Term = 9,
            }
        );
        Work(node);
        node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 3,
                To = 1,
                Term = 5,
            }
        );
        RaftMessage answer = Assert.Single(node.TakeReady().Messages.ToArray());
        Assert.Equal((MessageType.MsgAppResp, 3UL, 9UL), (answer.Type, answer.To, answer.Term));
    }

    [Fact]
    public void Timeouts_OfMembersWithOneSeed_AreNotOneSequenceDrawnEarlierOrLater()
    {
        for (ulong seed = 0; seed < 20; seed++)
        {
            int[][] drawn = [.. Enumerable.Range(1, 6).Select(id => Timeouts((ulong)id, seed))];
            for (int shift = 0; shift < 8; shift++)
            {
                foreach (int[] one in drawn)
                {
                    Assert.DoesNotContain(drawn, other =>
                        !ReferenceEquals(one, other) && one.AsSpan(shift, 30).SequenceEqual(other.AsSpan(0, 30))
                    );
                }
            }
        }
    }

    /// <summary>Returns the successive election timeouts of a member that never gets a response.</summary>
    private static int[] Timeouts(ulong id, ulong seed)
    {
        var state = new RaftInitialState { Snapshot = new SnapshotMetadata(0, 0, new ConfState([id, 9])) };
        var node = new RawNode(
            new RaftOptions
            {
                Id = id,
                PreVote = false,
                CheckQuorum = false,
                Seed = seed,
            },
            state
        );
        int[] timeouts = new int[40];
        for (int i = 0; i < timeouts.Length; i++)
        {
            for (ulong term = node.Term; node.Term == term; timeouts[i]++)
            {
                node.Tick();
                Work(node);
            }
        }

        return timeouts;
    }

    private static RawNode Make(bool checkQuorum = true, bool preVote = false)
    {
        var state = new RaftInitialState
        {
            HardState = new HardState(2, 0, 3),
            Entries = new LogEntry[]
            {
                new(1, 1, new ConfChange(ConfChangeType.AddNode, 1).Encode(), EntryType.ConfChange),
                new(1, 2, new ConfChange(ConfChangeType.AddNode, 2).Encode(), EntryType.ConfChange),
                new(1, 3, new ConfChange(ConfChangeType.AddNode, 3).Encode(), EntryType.ConfChange),
                new(2, 4, default),
            },
        };
        return new RawNode(
            new RaftOptions
            {
                Id = 1,
                PreVote = preVote,
                CheckQuorum = checkQuorum,
                Seed = 1,
            },
            state
        );
    }

    private static void Work(RawNode node)
    {
        while (node.HasReady)
        {
            Ready ready = node.TakeReady();
            foreach (LogEntry entry in ready.Committed.Span)
            {
                if (entry.Type != EntryType.Normal)
                {
                    node.ApplyConfChange(entry);
                }
            }

            node.Advance(ready);
        }
    }
}
