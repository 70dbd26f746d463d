// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Raft.Tests.Paper;

/// <summary>The member under test. It does all its work synchronously and records the results.</summary>
internal sealed class TestMember
{
    internal TestMember(
        ulong[] voters,
        ulong[]? logTerms = null,
        HardState hard = default,
        Action<RaftOptions>? set = null,
        ulong[]? learners = null,
        ulong id = 1
    )
    {
        var options = new RaftOptions
        {
            Id = id,
            PreVote = false,
            CheckQuorum = false,
            Seed = 5,
        };
        set?.Invoke(options);
        LogEntry[] log = Log(logTerms ?? []);
        ulong term = Math.Max(hard.Term, log.Length > 0 ? log[^1].Term : 0);
        Node = new RawNode(
            options,
            new RaftInitialState
            {
                HardState = hard with { Term = term },
                Snapshot = new SnapshotMetadata(0, 0, new ConfState(voters, learners)),
                Entries = log,
            }
        );
        Work();
    }

    internal RawNode Node { get; }

    /// <summary>The messages sent since the last <see cref="TakeSent"/>.</summary>
    internal List<RaftMessage> Sent { get; } = [];

    /// <summary>All written entries, in order.</summary>
    internal List<LogEntry> Written { get; } = [];

    internal List<LogEntry> Applied { get; } = [];

    internal List<ReadState> Reads { get; } = [];

    internal static LogEntry[] Log(params ulong[] terms) => [.. terms.Select(static (term, i) => Entry(term, (ulong)i + 1))];

    internal static LogEntry Entry(ulong term, ulong index) => new(term, index, Encoding.UTF8.GetBytes($"{term}.{index}"));

    internal void Work()
    {
        while (Node.HasReady)
        {
            Ready ready = Node.TakeReady();
            Sent.AddRange(ready.Messages.ToArray());
            Sent.AddRange(ready.MessagesAfterPersist.ToArray());
            Written.AddRange(ready.Entries.ToArray());
            Reads.AddRange(ready.ReadStates);
            foreach (LogEntry entry in ready.Committed.Span)
            {
                Applied.Add(entry);
                if (entry.Type != EntryType.Normal)
                {
                    Node.ApplyConfChange(entry);
                }
            }

            Node.Advance(ready);
        }
    }

    internal RaftMessage[] TakeSent()
    {
        RaftMessage[] sent = [.. Sent];
        Sent.Clear();
        return sent;
    }

    internal RaftMessage[] Step(RaftMessage message)
    {
        Node.Step(message with { To = Node.Status.Id });
        Work();
        return TakeSent();
    }

    internal RaftMessage[] Tick(int times = 1)
    {
        for (; times > 0; times--)
        {
            Node.Tick();
            Work();
        }

        return TakeSent();
    }

    internal RaftMessage[] Do(Action<RawNode> what)
    {
        what(Node);
        Work();
        return TakeSent();
    }

    internal RaftMessage[] Append(ulong term, ulong from, ulong previous, ulong previousTerm, ulong commit, params LogEntry[] entries) =>
        Step(
            new RaftMessage
            {
                Type = MessageType.MsgApp,
                From = from,
                Term = term,
                Index = previous,
                LogTerm = previousTerm,
                Commit = commit,
                Entries = entries,
            }
        );

    internal RaftMessage[] AskVote(ulong from, ulong term, ulong lastTerm, ulong last, bool pre = false, string why = "") =>
        Step(
            new RaftMessage
            {
                Type = pre ? MessageType.MsgPreVote : MessageType.MsgVote,
                From = from,
                Term = term,
                LogTerm = lastTerm,
                Index = last,
                Context = Encoding.UTF8.GetBytes(why),
            }
        );

    internal RaftMessage[] Vote(ulong from, bool yes = true) =>
        Step(
            new RaftMessage
            {
                Type = MessageType.MsgVoteResp,
                From = from,
                Term = Node.Term,
                Reject = !yes,
            }
        );

    internal RaftMessage[] Acknowledge(ulong from, ulong index) =>
        Step(
            new RaftMessage
            {
                Type = MessageType.MsgAppResp,
                From = from,
                Term = Node.Term,
                Index = index,
            }
        );

    /// <summary>Makes this member the leader, with the votes of all other members.</summary>
    internal TestMember Lead(params ulong[] voters)
    {
        Do(static node => node.Campaign());
        foreach (ulong voter in voters)
        {
            if (Node.Role == RaftRole.Candidate)
            {
                Vote(voter);
            }
        }

        Assert.Equal(RaftRole.Leader, Node.Role);
        return this;
    }

    /// <summary>Makes this member the leader, with its first entry replicated to the others and known by them to be committed.</summary>
    internal TestMember LeadWith(params ulong[] others)
    {
        Lead(others);
        foreach (ulong other in others)
        {
            Acknowledge(other, Node.LastIndex);
        }

        Assert.Equal(Node.LastIndex, Node.Committed);
        return this;
    }
}
