// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Tracks the configuration and each member's progress, ordered by id.</summary>
internal sealed class ProgressTracker
{
    private readonly RaftOptions _options;
    private readonly Func<ulong, ulong> _match;
    private readonly Func<ulong, ulong> _round;
    private readonly Func<ulong, bool?> _active;
    private readonly Func<ulong, bool?> _heard;
    private readonly Func<ulong, bool?> _vote;
    private readonly SortedDictionary<ulong, bool> _votes = [];
    private Progress[] _members = [];

    internal ProgressTracker(RaftOptions options)
    {
        _options = options;
        _match = id => Find(id)?.Match ?? 0;
        _round = id => Find(id)?.RoundConfirmed ?? 0;
        _active = id => Find(id)?.RecentActive ?? false;
        _heard = id => id == options.Id || Find(id)?.SilentTicks <= options.ElectionTicks + options.HeartbeatTicks;
        _vote = id => _votes.TryGetValue(id, out bool vote) ? vote : null;
    }

    internal ConfState Configuration { get; private set; } = ConfState.Empty;

    internal ReadOnlySpan<Progress> Members => _members;

    internal Progress? Find(ulong id)
    {
        // Groups are small, so a linear search is fastest.
        foreach (Progress member in _members)
        {
            if (member.Id == id)
            {
                return member;
            }
        }

        return null;
    }

    /// <summary>Replaces the configuration, preserving the progress of remaining members.</summary>
    internal void Reconfigure(ConfState configuration, ulong lastIndex)
    {
        _members = [.. configuration.AllIds().Select(id => Find(id) ?? CreateProgress(id, lastIndex))];
        Configuration = configuration;
    }

    /// <summary>Returns the highest index stored on a quorum.</summary>
    internal ulong QuorumMatch() => Majority.Reached(Configuration, _match);

    /// <summary>Returns the latest heartbeat round confirmed by a quorum.</summary>
    internal ulong QuorumRound() => Majority.Reached(Configuration, _round);

    internal bool QuorumActive() => Majority.Vote(Configuration, _active) == VoteResult.Won;

    /// <summary>Checks whether a quorum's responses to a heartbeat are overdue by an election timeout.</summary>
    internal bool QuorumSilent() => Majority.Vote(Configuration, _heard) != VoteResult.Won;

    internal void CountSilence()
    {
        foreach (Progress member in _members)
        {
            member.SilentTicks++;
        }
    }

    internal void ResetVotes() => _votes.Clear();

    internal void RecordVote(ulong id, bool vote) => _votes.TryAdd(id, vote);

    internal VoteResult CountVotes() => Majority.Vote(Configuration, _vote);

    internal bool HasVoted(ulong id) => _votes.ContainsKey(id);

    private Progress CreateProgress(ulong id, ulong lastIndex)
    {
        var member = new Progress(id, new Inflights(_options.MaxInflightMessages, _options.MaxInflightBytes));
        member.Reset(lastIndex, self: false);

        // A new member counts as active until the next check. Otherwise the leader could lose its quorum immediately.
        member.RecentActive = true;
        return member;
    }
}
