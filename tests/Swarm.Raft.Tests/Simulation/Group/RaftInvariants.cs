// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Simulation;

/// <summary>Checks Raft's safety properties (paper, figure 3) after every simulation step, across all members and restarts.</summary>
internal sealed class RaftInvariants
{
    private readonly Dictionary<ulong, ulong> _leaders = [];
    private readonly Dictionary<(ulong Index, ulong Term), (ulong PreviousTerm, ulong Hash)> _written = [];
    private readonly List<(ulong Term, ulong Hash, ulong State)> _committed = [default];
    private readonly Dictionary<ulong, ConfState> _members = [];
    private ulong _newestLedTerm;
    private ulong _membersAt;

    internal ulong LastLeader => _newestLedTerm == 0 ? 0 : _leaders[_newestLedTerm];

    internal ulong NewestLedTerm => _newestLedTerm;

    internal int LeaderCount => _leaders.Count;

    internal ulong LastCommitted => (ulong)_committed.Count - 1;

    /// <summary>The configuration after the latest change that any member has applied.</summary>
    internal ConfState Members { get; private set; } = ConfState.Empty;

    /// <summary>Returns a member's log, or null if its disk is corrupt.</summary>
    internal Func<ulong, ShadowLog?> LogOf { get; set; } = static _ => null;

    internal HashSet<ulong> Removed { get; } = [];

    /// <summary>
    /// Checks a message from a leader: the term has no other leader, and the leader's log contains every previously committed entry.
    /// Returns true for the first message of a term.
    /// </summary>
    internal bool CheckLeader(ulong member, ulong term, ShadowLog log)
    {
        if (_leaders.TryGetValue(term, out ulong leader))
        {
            return leader == member
                ? false
                : throw new RaftSimulationException("one leader per term", $"{leader} and {member} both lead term {term}");
        }

        _leaders.Add(term, member);
        if (term < _newestLedTerm)
        {
            // The leader doesn't have to know about later commits.
            return true;
        }

        _newestLedTerm = term;
        ulong last = LastCommitted;
        if (last > 0 && log.TermAt(last) is var has && has != _committed[(int)last].Term)
        {
            throw new RaftSimulationException(
                "leader completeness",
                $"{member} leads term {term}. Entry {last} was committed with term "
                    + $"{_committed[(int)last].Term}, but this member has it with term {has}"
            );
        }

        return true;
    }

    /// <summary>
    /// Checks log matching: if two logs contain an entry with the same index and term, they are identical up to that entry.
    /// </summary>
    internal void CheckWrite(ulong member, in LogEntry entry, ulong previousTerm)
    {
        ulong hash = HashOf(entry);
        if (!_written.TryAdd((entry.Index, entry.Term), (previousTerm, hash)))
        {
            (ulong previous, ulong other) = _written[(entry.Index, entry.Term)];
            if (other != hash || previous != previousTerm)
            {
                throw new RaftSimulationException(
                    "log matching",
                    $"{member} writes {entry} after an entry of term {previousTerm}. Another member has different "
                        + $"data, or term {previous} before this entry"
                );
            }
        }
    }

    /// <summary>Checks that all members apply the same entry at this index and reach the same state.</summary>
    internal void CheckApplied(ulong member, in LogEntry entry, ulong state)
    {
        ulong hash = HashOf(entry);
        if (entry.Index == (ulong)_committed.Count)
        {
            _committed.Add((entry.Term, hash, state));
            CheckPermanent(member, entry);
            return;
        }

        if (entry.Index > (ulong)_committed.Count)
        {
            throw new RaftSimulationException(
                "applied in order",
                $"{member} applies {entry}, but only {LastCommitted} entries were applied before"
            );
        }

        (ulong term, ulong other, ulong otherState) = _committed[(int)entry.Index];
        if (term != entry.Term || other != hash)
        {
            throw new RaftSimulationException(
                "state machine safety",
                $"{member} applies {entry}, but another member applied an entry of term {term} there"
            );
        }

        if (otherState != state)
        {
            throw new RaftSimulationException("equal states", $"{member} and other members have different states after {entry}");
        }
    }

    /// <summary>
    /// Checks that a committed entry is permanent: no member without this entry could win an election now (paper §5.4.2, figure 8).
    /// </summary>
    private void CheckPermanent(ulong member, in LogEntry entry)
    {
        foreach (ulong id in Members.Voters)
        {
            if (
                LogOf(id) is { } log
                && log.TermAt(entry.Index) is { } has
                && has != entry.Term
                && CouldWin(Members.Voters, log)
                && (Members.VotersOutgoing.Count == 0 || CouldWin(Members.VotersOutgoing, log))
            )
            {
                throw new RaftSimulationException(
                    "committed entries are permanent",
                    $"{member} applies {entry}, but {id} does not have this entry and could win an election (its log ends with term {log.LastTerm})"
                );
            }
        }
    }

    private bool CouldWin(IReadOnlyList<ulong> voters, ShadowLog log)
    {
        int votes = voters.Count(voter =>
            LogOf(voter) is { } other
            && (other.LastTerm < log.LastTerm || (other.LastTerm == log.LastTerm && other.LastIndex <= log.LastIndex))
        );
        return votes > voters.Count / 2;
    }

    /// <summary>Checks that a restored snapshot contains the state that all members had at its index.</summary>
    internal void CheckRestored(ulong member, SnapshotMetadata snapshot, ulong contents, ulong before, ulong state)
    {
        if (contents != snapshot.Index || snapshot.Index > LastCommitted || snapshot.Term != _committed[(int)snapshot.Index].Term)
        {
            throw new RaftSimulationException(
                "snapshots contain committed entries",
                $"{member} restores {snapshot}, but the content is the state after entry {contents}"
            );
        }

        if (snapshot.Index < before)
        {
            throw new RaftSimulationException(
                "states never go back",
                $"{member} was at entry {before} and restores the older snapshot {snapshot}"
            );
        }

        if (_committed[(int)snapshot.Index].State != state)
        {
            throw new RaftSimulationException(
                "equal states",
                $"{member} restores {snapshot}, but other members had a different state there"
            );
        }

        SameMembers(member, snapshot.Index, snapshot.Configuration);
    }

    internal void MembersChanged(ulong member, ulong index, ConfState members) => SameMembers(member, index, members);

    private static ulong HashOf(in LogEntry entry)
    {
        ulong hash = 14695981039346656037 ^ (ulong)entry.Type;
        foreach (byte b in entry.Data.Span)
        {
            hash = (hash ^ b) * 1099511628211;
        }

        return hash;
    }

    private void SameMembers(ulong member, ulong index, ConfState members)
    {
        if (!_members.TryAdd(index, members) && !_members[index].Equals(members))
        {
            throw new RaftSimulationException(
                "equal members",
                $"{member} has the members {members} at entry {index}, but another member has {_members[index]}"
            );
        }

        if (index <= _membersAt)
        {
            return;
        }

        foreach (ulong gone in Members.AllIds().Except(members.AllIds()))
        {
            Removed.Add(gone);
        }

        Members = members;
        _membersAt = index;
    }

    /// <summary>Returns the configuration in effect at an index, and all later ones.</summary>
    internal IEnumerable<ConfState> GetMembersFrom(ulong index)
    {
        ulong first = _members.Keys.Where(changed => changed <= index).DefaultIfEmpty().Max();
        return _members.Where(m => m.Key >= first).Select(static m => m.Value);
    }
}
