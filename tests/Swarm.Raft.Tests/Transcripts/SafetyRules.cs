// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Transcripts;

/// <summary>Checks the safety properties (paper, figure 3) after every transcript command, regardless of the expected output.</summary>
internal sealed class SafetyRules
{
    private readonly Dictionary<ulong, ulong> _leaders = [];
    private readonly Dictionary<ulong, LogEntry> _committed = [];
    private readonly Dictionary<ulong, ulong> _terms = [];

    internal void Check(IReadOnlyDictionary<ulong, Member> members)
    {
        foreach ((ulong id, Member member) in members)
        {
            RawNode node = member.Node;
            if (node.Role == RaftRole.Leader)
            {
                Assert.True(
                    _leaders.TryAdd(node.Term, id) || _leaders[node.Term] == id,
                    $"two leaders of term {node.Term}: {_leaders[node.Term]} and {id}"
                );
            }

            Assert.True(member.Hard.Term >= _terms.GetValueOrDefault(id), $"member {id} lost a term");
            _terms[id] = member.Hard.Term;
            for (int i = 0; i < member.Applied.Count; i++)
            {
                LogEntry entry = member.Applied[i];
                Assert.Equal((ulong)i + 1, entry.Index);
                Assert.True(
                    _committed.TryAdd(entry.Index, entry) || Same(_committed[entry.Index], entry),
                    $"member {id} applied a different entry {TranscriptFormat.Of(entry)}"
                );
            }
        }

        foreach (Member a in members.Values)
        {
            foreach (Member b in members.Values)
            {
                Matching(a, b);
            }
        }
    }

    /// <summary>Forgets a member whose disk was replaced.</summary>
    internal void Forget(ulong id) => _terms.Remove(id);

    private static void Matching(Member a, Member b)
    {
        bool agree = false;
        for (int i = a.Log.Count - 1; i >= 0; i--)
        {
            LogEntry ours = a.Log[i];
            foreach (LogEntry theirs in b.Log.Where(e => e.Index == ours.Index))
            {
                agree |= theirs.Term == ours.Term;
                Assert.True(
                    !agree || Same(ours, theirs),
                    $"the logs match up to the entry before {TranscriptFormat.Of(ours)}, but then differ: "
                        + $"{TranscriptFormat.Of(theirs)}"
                );
            }
        }
    }

    private static bool Same(LogEntry a, LogEntry b) => a.Term == b.Term && a.Type == b.Type && a.Data.Span.SequenceEqual(b.Data.Span);
}
