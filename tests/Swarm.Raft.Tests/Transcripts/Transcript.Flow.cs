// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Raft.Tests.Transcripts;

/// <summary>Runs the members' work, delivers messages, and prints both.</summary>
internal sealed partial class Transcript
{
    private void Stabilise(ulong[] among)
    {
        for (bool busy = true; busy; )
        {
            busy = false;
            foreach (
                (ulong id, Member member) in _members.Where(pair => !pair.Value.Stopped && (among.Length == 0 || among.Contains(pair.Key)))
            )
            {
                while (member.Writing > 0)
                {
                    Write(id);
                    busy = true;
                }

                while (member.Node.HasReady)
                {
                    Ready(id);
                    busy = true;
                }
            }

            foreach (RaftMessage m in _wire.Where(m => among.Length == 0 || (among.Contains(m.To) && among.Contains(m.From))).ToArray())
            {
                _wire.Remove(m);
                bool arrived = Deliver(m);
                if (m.Type == MessageType.MsgSnap)
                {
                    _members[m.From].Node.ReportSnapshot(m.To, arrived);
                }

                busy = true;
            }
        }
    }

    /// <summary>Silently stabilizes the group, then prints each member's final state.</summary>
    private void Settle(ulong[] among)
    {
        _quiet = true;
        try
        {
            Stabilise(among);
        }
        finally
        {
            _quiet = false;
        }

        foreach ((ulong id, Member member) in _members)
        {
            RaftStatus now = member.Node.Status;
            Say(
                $"{id} {now.SoftState.Role} term {now.HardState.Term} leader {now.SoftState.Leader} "
                    + $"last {now.LastIndex} commit {now.HardState.Commit}{(member.Stopped ? " (stopped)" : "")}"
            );
        }
    }

    private void Ready(ulong id)
    {
        TakeReady(id);
        while (_members[id].Writing > 0)
        {
            Write(id);
        }
    }

    private void TakeReady(ulong id)
    {
        Ready ready = _members[id].Take();
        if (ready.SoftState is { } soft)
        {
            Say($"{id} is {soft.Role}, led by {soft.Leader}");
        }

        if (ready.HardState is { } hard)
        {
            Say($"{id} stores term {hard.Term} vote {hard.Vote} commit {hard.Commit}{(ready.MustSync ? "" : " (not synced)")}");
        }

        if (ready.Entries.Length > 0)
        {
            Say($"{id} writes {TranscriptFormat.Of(ready.Entries)}");
        }

        if (ready.Snapshot is { } snapshot)
        {
            Say($"{id} installs {snapshot}");
        }

        if (ready.Committed.Length > 0)
        {
            Say($"{id} applies {TranscriptFormat.Of(ready.Committed)}");
        }

        foreach (ReadState read in ready.ReadStates)
        {
            Say($"{id} may read {Encoding.UTF8.GetString(read.Context.Span)} at {read.Index}");
        }

        Post(ready.Messages.ToArray(), "sends");
    }

    private void Write(ulong id)
    {
        ConfState before = _members[id].Node.Configuration;
        (_, RaftMessage[] promises) = _members[id].Write();
        ConfState after = _members[id].Node.Configuration;
        if (!after.Equals(before))
        {
            Say($"{id} has {after}");
        }

        Post(promises, "sends after write");
    }

    private void Post(RaftMessage[] messages, string what)
    {
        foreach (RaftMessage m in messages)
        {
            bool lost = IsCut(m);
            Say($"{(lost ? "loses" : what)} {TranscriptFormat.Of(m)}");
            if (!lost)
            {
                _wire.Add(m);
            }
            else if (m.Type == MessageType.MsgSnap)
            {
                _members[m.From].Node.ReportSnapshot(m.To, false);
            }
        }
    }

    private bool IsCut(in RaftMessage m) =>
        _isolated.Contains(m.From)
        || _isolated.Contains(m.To)
        || _cuts.Contains((m.From, m.To))
        || !_members.TryGetValue(m.To, out Member? to)
        || to.Stopped;

    /// <summary>
    /// Takes all messages, or those that match a filter: a type, or members as in "2->", "->1" and "2->1". A trailing number limits the
    /// count.
    /// </summary>
    private void Take(string[] words, Func<RaftMessage, bool> what) => Take(words, m =>
        {
            _ = what(m);
        });

    private void Take(string[] words, Action<RaftMessage> what)
    {
        bool counted = words.Length > 0 && words[^1].All(char.IsAsciiDigit);
        string[] filters = counted ? words[..^1] : words;
        RaftMessage[] chosen =
        [
            .. _wire.Where(m => filters.All(filter => Fits(m, filter))).Take(counted ? (int)Number(words[^1]) : int.MaxValue),
        ];
        foreach (RaftMessage m in chosen)
        {
            _wire.Remove(m);
            what(m);
        }
    }

    private static bool Fits(in RaftMessage m, string filter)
    {
        if (filter.StartsWith("->", StringComparison.Ordinal))
        {
            return filter == $"->{m.To}";
        }

        if (filter.EndsWith("->", StringComparison.Ordinal))
        {
            return filter == $"{m.From}->";
        }

        if (filter.Contains("->", StringComparison.Ordinal))
        {
            return filter == $"{m.From}->{m.To}";
        }

        return TranscriptFormat.Of(m).Split(' ')[1] == filter;
    }

    private bool Deliver(RaftMessage m)
    {
        if (IsCut(m))
        {
            Say($"loses {TranscriptFormat.Of(m)}");
            return false;
        }

        Say($"receives {TranscriptFormat.Of(m)}");
        try
        {
            _members[m.To].Node.Step(m);
        }
        catch (Exception e) when (e is RaftStateException or ArgumentException)
        {
            Say($"{e.GetType().Name}: {e.Message}");
        }

        return true;
    }

    private void Tell(string what, ulong id)
    {
        Member member = _members[id];
        if (what == "applied")
        {
            Say($"{id} applied {string.Join(' ', member.Applied.Select(TranscriptFormat.What))}");
        }
        else if (what == "raft-log")
        {
            Say(
                $"{id} stores term {member.Hard.Term} vote {member.Hard.Vote} commit {member.Hard.Commit} "
                    + $"snapshot {member.Snapshot.Term}/{member.Snapshot.Index}"
            );
            Say($"{id} log {TranscriptFormat.Of(member.Log.ToArray())}");
        }
        else
        {
            Status(id, member.Node.Status);
        }
    }

    private void Status(ulong id, RaftStatus now)
    {
        string transfer = now.TransferTarget != 0 ? $" transfers leadership to {now.TransferTarget}" : "";
        Say(
            $"{id} {now.SoftState.Role} term {now.HardState.Term} vote {now.HardState.Vote} leader {now.SoftState.Leader} "
                + $"log {now.FirstIndex}..{now.LastIndex} commit {now.HardState.Commit} applied {now.Applied} {now.Configuration}{transfer}"
        );
        foreach (MemberStatus member in now.Members)
        {
            string more = $"{(member.RecentActive ? "" : " silent")}{(member.IsLearner ? " learner" : "")}";
            Say($"  {member.Id} {member.State} match {member.Match} next {member.Next}{more}");
        }
    }

    /// <summary>Asserts a value, regardless of the expected output.</summary>
    private void Expect(string[] words)
    {
        Member member = _members[Number(words[0])];
        RaftStatus now = member.Node.Status;
        string desired = string.Join(' ', words[2..]);
        string found = words[1] switch
        {
            "role" => now.SoftState.Role.ToString(),
            "leader" => $"{now.SoftState.Leader}",
            "term" => $"{now.HardState.Term}",
            "vote" => $"{now.HardState.Vote}",
            "last" => $"{now.LastIndex}",
            "commit" => $"{now.HardState.Commit}",
            "target" => $"{now.TransferTarget}",
            "config" => now.Configuration.ToString(),
            "data" => string.Join(
                ' ',
                member.Applied.Where(static e => e.Type == EntryType.Normal && e.Data.Length > 0).Select(TranscriptFormat.What)
            ),
            "log-terms" => string.Join(' ', member.Log.Select(static e => e.Term)),
            "needs-snapshot" => member.Node.SnapshotRequired ? "yes" : "no",
            "idle" => member.Node.HasReady ? "no" : "yes",
            _ when words[1].StartsWith("state-of-", StringComparison.Ordinal) => now
                .Members.Where(m => m.Id == Number(words[1][9..]))
                .Select(static m => $"{m.State}")
                .FirstOrDefault("none"),
            _ => throw new NotSupportedException($"there is no value {words[1]}"),
        };
        Assert.True(found == desired, $"member {words[0]} has {words[1]} '{found}'");
    }

    private void Say(string text)
    {
        if (!_quiet)
        {
            _output.Append("  ").Append(text).Append('\n');
        }
    }
}
