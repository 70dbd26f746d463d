// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>
/// The immutable membership of a group as of a log entry. If <see cref="VotersOutgoing"/> is not empty, the configuration is joint and
/// decisions need a majority in both halves (paper §6). All lists are sorted and free of duplicates.
/// </summary>
public sealed class ConfState : IEquatable<ConfState>
{
    /// <summary>A configuration with no members.</summary>
    public static readonly ConfState Empty = new([]);

    private readonly ulong[] _voters;
    private readonly ulong[] _learners;
    private readonly ulong[] _votersOutgoing;
    private readonly ulong[] _learnersNext;

    /// <summary>Creates a configuration.</summary>
    /// <param name="voters">The ids of the members that can vote. 0 is not a valid id.</param>
    /// <param name="learners">The ids of the members that receive the log but cannot vote, if any.</param>
    /// <param name="votersOutgoing">The outgoing voters, or null if the configuration is not joint.</param>
    /// <param name="learnersNext">The outgoing voters, if any, that become learners on leaving the joint configuration.</param>
    /// <param name="autoLeave">True if the leader leaves the joint configuration automatically, as soon as possible.</param>
    public ConfState(
        IEnumerable<ulong> voters,
        IEnumerable<ulong>? learners = null,
        IEnumerable<ulong>? votersOutgoing = null,
        IEnumerable<ulong>? learnersNext = null,
        bool autoLeave = false
    )
    {
        _voters = Sorted(voters);
        _learners = Sorted(learners ?? []);
        _votersOutgoing = Sorted(votersOutgoing ?? []);
        _learnersNext = Sorted(learnersNext ?? []);
        AutoLeave = autoLeave;
    }

    private ConfState(ulong[] voters, ulong[] learners, ulong[] votersOutgoing, ulong[] learnersNext, bool autoLeave)
    {
        _voters = voters;
        _learners = learners;
        _votersOutgoing = votersOutgoing;
        _learnersNext = learnersNext;
        AutoLeave = autoLeave;
    }

    /// <summary>Gets the voters, or the incoming voters in a joint configuration.</summary>
    public IReadOnlyList<ulong> Voters => _voters;

    /// <summary>Gets the members that receive the log but cannot vote.</summary>
    public IReadOnlyList<ulong> Learners => _learners;

    /// <summary>Gets the outgoing voters, or an empty list if the configuration is not joint.</summary>
    public IReadOnlyList<ulong> VotersOutgoing => _votersOutgoing;

    /// <summary>Gets the outgoing voters that become learners on leaving the joint configuration.</summary>
    public IReadOnlyList<ulong> LearnersNext => _learnersNext;

    /// <summary>Gets whether the leader leaves the joint configuration automatically.</summary>
    public bool AutoLeave { get; }

    /// <summary>Gets whether decisions need a majority of both halves.</summary>
    internal bool IsJoint => _votersOutgoing.Length > 0;

    internal ReadOnlySpan<ulong> Incoming => _voters;

    internal ReadOnlySpan<ulong> Outgoing => _votersOutgoing;

    /// <summary>Creates a configuration without copying the arrays. Each must be sorted and contain no zeros or duplicates.</summary>
    internal static ConfState FromSorted(ulong[] voters, ulong[] learners, ulong[] votersOutgoing, ulong[] learnersNext, bool autoLeave) =>
        new(voters, learners, votersOutgoing, learnersNext, autoLeave);

    /// <summary>Returns the sorted ids of all incoming voters, outgoing voters and learners.</summary>
    internal ulong[] AllIds() => [.. _voters.Concat(_votersOutgoing).Concat(_learners).Concat(_learnersNext).Distinct().Order()];

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsVoter(ulong id) => Contains(_voters, id) || Contains(_votersOutgoing, id);

    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsLearner(ulong id) => Contains(_learners, id);

    internal bool IsMember(ulong id) => IsVoter(id) || IsLearner(id);

    /// <inheritdoc/>
    public bool Equals(ConfState? other) =>
        other is not null
        && AutoLeave == other.AutoLeave
        && _voters.AsSpan().SequenceEqual(other._voters)
        && _learners.AsSpan().SequenceEqual(other._learners)
        && _votersOutgoing.AsSpan().SequenceEqual(other._votersOutgoing)
        && _learnersNext.AsSpan().SequenceEqual(other._learnersNext);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as ConfState);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        ulong hash = (ulong)_voters.Length;
        foreach (ulong id in _voters)
        {
            hash = (hash * 1099511628211) ^ id;
        }

        return unchecked((int)(hash ^ (hash >> 32)));
    }

    /// <inheritdoc/>
    public override string ToString()
    {
        string text = $"voters:[{string.Join(' ', _voters)}]";
        text += _votersOutgoing.Length > 0 ? $" outgoing:[{string.Join(' ', _votersOutgoing)}]" : "";
        text += _learners.Length > 0 ? $" learners:[{string.Join(' ', _learners)}]" : "";
        text += _learnersNext.Length > 0 ? $" learners-next:[{string.Join(' ', _learnersNext)}]" : "";
        return AutoLeave ? text + " auto-leave" : text;
    }

    private static bool Contains(ulong[] sorted, ulong id) => Array.BinarySearch(sorted, id) >= 0;

    private static ulong[] Sorted(IEnumerable<ulong> ids)
    {
        ulong[] sorted = [.. ids.Distinct().Order()];
        return sorted is [0, ..] ? throw new ArgumentException("0 is not a valid member ID.", nameof(ids)) : sorted;
    }
}
