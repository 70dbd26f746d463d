// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Core;

/// <summary>Tests valid and invalid initial states.</summary>
public sealed class InitialStateTests
{
    [Fact]
    public void LogThatASnapshotReplaced_IsIgnored()
    {
        RawNode node = Start(new HardState(3, 0, 2), new SnapshotMetadata(4, 3, new ConfState([1, 2])), 1, 1, 2, 2, 2, 2);

        Assert.Equal((4UL, 4UL, 5UL), (node.LastIndex, node.Committed, node.Status.FirstIndex));
    }

    [Fact]
    public void LogThatASnapshotCovers_StaysForMembersThatLag()
    {
        RawNode node = Start(new HardState(2, 0, 5), new SnapshotMetadata(4, 2, new ConfState([1, 2])), 1, 1, 2, 2, 2, 2);

        Assert.Equal((6UL, 5UL, 2UL, 4UL), (node.LastIndex, node.Committed, node.Status.FirstIndex, node.Status.Applied));
    }

    [Fact]
    public void LogThatEndsBeforeASnapshot_IsReplacedByIt()
    {
        RawNode node = Start(new HardState(2, 0, 2), new SnapshotMetadata(9, 2, new ConfState([1, 2])), 1, 1, 2);

        Assert.Equal((9UL, 9UL, 10UL), (node.LastIndex, node.Committed, node.Status.FirstIndex));
    }

    [Fact]
    public void CommitIndexBehindTheLog_IsRejected() =>
        Assert.Throws<ArgumentException>(() => Start(new HardState(2, 0, 4), SnapshotMetadata.None, 1, 1, 2));

    [Fact]
    public void TermOfTheLogAboveThatOfTheHardState_IsRejected() =>
        Assert.Throws<ArgumentException>(() => Start(new HardState(1, 0, 0), SnapshotMetadata.None, 1, 1, 2));

    [Fact]
    public void LogWithAGapBehindTheSnapshot_IsRejected() =>
        Assert.Throws<ArgumentException>(() =>
            new RawNode(
                new RaftOptions { Id = 1 },
                new RaftInitialState { HardState = new HardState(2, 0, 0), Entries = new LogEntry[] { new(2, 7, default) } }
            )
        );

    private static RawNode Start(HardState hard, SnapshotMetadata snapshot, params ulong[] terms) =>
        new(
            new RaftOptions { Id = 1 },
            new RaftInitialState
            {
                HardState = hard,
                Snapshot = snapshot,
                Entries = terms.Select(static (term, i) => new LogEntry(term, (ulong)i + 1, default)).ToArray(),
            }
        );
}
