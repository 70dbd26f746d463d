// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Core;

/// <summary>Tests that a malformed message can only throw the documented exception.</summary>
public sealed class MalformedTests
{
    [Fact]
    public void ForwardedChange_ThatIsNone_IsRejectedAsMalformed()
    {
        RawNode node = Leader();
        ulong last = node.LastIndex;
        Assert.Throws<ArgumentException>(() =>
            node.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgProp,
                    From = 2,
                    To = 1,
                    Entries = new[] { new LogEntry(0, 0, new byte[] { 0xff }, EntryType.ConfChange) },
                }
            )
        );
        Assert.Equal(last, node.LastIndex);
    }

    [Theory]
    [InlineData(EntryType.ConfChange, 0xff)]
    [InlineData(EntryType.ConfChangeV2, 0xff)]
    [InlineData((EntryType)3, 0)]
    public void AppendedChange_ThatIsNone_IsRejectedAsMalformed(EntryType type, byte data)
    {
        RawNode node = Leader();
        ulong last = node.LastIndex;
        Assert.Throws<ArgumentException>(() =>
            node.Step(
                new RaftMessage
                {
                    Type = MessageType.MsgApp,
                    From = 2,
                    To = 1,
                    Term = 2,
                    Index = last,
                    LogTerm = 1,
                    Entries = new[] { new LogEntry(2, last + 1, default), new LogEntry(2, last + 2, new byte[] { data }, type) },
                }
            )
        );
        Assert.Equal((last, 1UL), (node.LastIndex, node.Term));
    }

    [Fact]
    public void CommittedChange_ThatIsNone_IsRejectedAsMalformed() =>
        Assert.Throws<ArgumentException>(() => Leader().ApplyConfChange(new LogEntry(1, 1, new byte[] { 0xff }, EntryType.ConfChangeV2)));

    [Fact]
    public void TransferRequest_ForwardedByEtcdsMembers_HasTheirTerm()
    {
        RawNode node = Leader();
        node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgTransferLeader,
                From = 2,
                To = 1,
                Term = node.Term,
            }
        );
        Assert.Equal(2UL, node.Status.TransferTarget);
    }

    [Theory]
    [InlineData(MessageType.MsgApp, 0UL)]
    [InlineData(MessageType.MsgProp, 1UL)]
    [InlineData(MessageType.MsgReadIndex, 1UL)]
    [InlineData(MessageType.MsgVote, 0UL)]
    [InlineData((MessageType)11, 1UL)]
    [InlineData(MessageType.MsgSnap, 1UL)]
    public void Message_ThatNobodySends_IsRejected(MessageType type, ulong term) =>
        Assert.Throws<ArgumentException>(() =>
            Leader()
                .Step(
                    new RaftMessage
                    {
                        Type = type,
                        From = 2,
                        To = 1,
                        Term = term,
                    }
                )
        );

    private static RawNode Leader()
    {
        var node = new RawNode(
            new RaftOptions
            {
                Id = 1,
                PreVote = false,
                CheckQuorum = false,
            },
            new RaftInitialState { Snapshot = new SnapshotMetadata(0, 0, new ConfState([1, 2])) }
        );
        node.Campaign();
        node.Advance(node.TakeReady());
        node.Step(
            new RaftMessage
            {
                Type = MessageType.MsgVoteResp,
                From = 2,
                To = 1,
                Term = 1,
            }
        );
        Assert.Equal(RaftRole.Leader, node.Role);
        return node;
    }
}
