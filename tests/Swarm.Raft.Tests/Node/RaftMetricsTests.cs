// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

/// <summary>Tests the metrics of a running member.</summary>
public sealed class RaftMetricsTests
{
    [Fact]
    public async Task Metrics_OfALeader_HaveItsGroupUntilItStops()
    {
        const string group = nameof(Metrics_OfALeader_HaveItsGroupUntilItStops);
        using var term = new MetricRecorder("swarm.raft.term");
        using var leading = new MetricRecorder("swarm.raft.leading");
        using var elections = new MetricRecorder("swarm.raft.elections");
        using var commits = new MetricRecorder("swarm.raft.commit.duration");
        using var writes = new MetricRecorder("swarm.raft.write.duration");
        (string, string)[] labels = [("swarm.raft.group", group), ("swarm.raft.member", "1")];
        var member = new SingleMember(members: 1, static o => o.Group = group);
        Assert.Equal([0], leading.Read(labels));

        member.Lead();
        await member.Propose("one");
        await member.Propose("two");

        Assert.Equal([0, 1], leading.Read(labels));
        Assert.Equal([member.Node.Term], term.Read(labels).Select(static t => (ulong)t));
        Assert.Equal([1], elections.Read(labels));
        Assert.Equal(2, commits.Read(labels).Count);
        Assert.NotEmpty(writes.Read(labels));

        ValueTask stopped = member.Node.DisposeAsync();
        Assert.Equal([0, 1], leading.Read(labels));
        member.Run();
        await stopped;
    }

    [Fact]
    public void Proposal_ThatIsNotCommitted_HasNoCommitDuration()
    {
        const string group = nameof(Proposal_ThatIsNotCommitted_HasNoCommitDuration);
        using var commits = new MetricRecorder("swarm.raft.commit.duration");
        var member = new SingleMember(members: 3, static o => o.Group = group);
        member.Lead(2);

        Task<object?> lost = member.Propose("lost");
        member.Receive(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 2,
                Term = member.Node.Term + 1,
            }
        );

        Assert.False(lost.IsCompletedSuccessfully);
        Assert.Empty(commits.Read(("swarm.raft.group", group)));
    }
}
