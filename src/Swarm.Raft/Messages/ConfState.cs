// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>
/// The members of a group after a log entry. Immutable. The configuration is joint while <see cref="VotersOutgoing"/> is not empty. Then
/// each decision needs a majority of both halves (paper §6). Each list is sorted and contains no duplicates.
/// </summary>
public sealed class ConfState : IEquatable<ConfState>
{
    /// <summary>The configuration without members.</summary>
    public static readonly ConfState Empty = new([]);

    private readonly ulong[] _voters;
    private readonly ulong[] _learners;
    private readonly ulong[] _votersOutgoing;
    private readonly ulong[] _learnersNext;

    /// <summary>Creates a configuration.</summary>
    /// <param name="voters">The ids of the members that can vote. 0 is not a valid id.</param>
    /// <param name="learners">The ids of the members that receive the log but cannot vote. Null: none.</param>
    /// <param name="votersOutgoing">The voters of the other half of a joint configuration. Null: not joint.</param>
    /// <param name="learnersNext">The outgoing voters that become learners when the joint configuration ends. Null: none.</param>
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

    /// <summary>Gets the voters. In a joint configuration, they are the incoming half.</summary>
    public IReadOnlyList<ulong> Voters => _voters;

    /// <summary>Gets the members that receive the log but cannot vote.</summary>
    public IReadOnlyList<ulong> Learners => _learners;

    /// <summary>Gets the outgoing half of a joint configuration; empty if the configuration is not joint.</summary>
    public IReadOnlyList<ulong> VotersOutgoing => _votersOutgoing;

    /// <summary>Gets the outgoing voters that become learners when the joint configuration ends.</summary>
    public IReadOnlyList<ulong> LearnersNext => _learnersNext;

    /// <summary>Gets whether the leader leaves the joint configuration automatically.</summary>
    public bool AutoLeave { get; }

    /// <summary>Gets whether decisions need a majority of both halves.</summary>
    internal bool IsJoint => _votersOutgoing.Length > 0;

    internal ReadOnlySpan<ulong> Incoming => _voters;

    internal ReadOnlySpan<ulong> Outgoing => _votersOutgoing;

    /// <summary>Creates a configuration without copies. The caller has checked that each list is sorted, without 0 and duplicates.</summary>
    internal static ConfState FromSorted(ulong[] voters, ulong[] learners, ulong[] votersOutgoing, ulong[] learnersNext, bool autoLeave) =>
        new(voters, learners, votersOutgoing, learnersNext, autoLeave);

    /// <summary>Gets all members, sorted: the voters of both halves and the learners.</summary>
    internal ulong[] AllIds() => [.. _voters.Concat(_votersOutgoing).Concat(_learners).Concat(_learnersNext).Distinct().Order()];

    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public bool IsVoter(ulong id) => Contains(_voters, id) || Contains(_votersOutgoing, id);

    /// <remarks>Only for other Swarm packages.</remarks>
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
        return sorted is [0, ..] ? throw new ArgumentException("0 is not a valid member id.", nameof(ids)) : sorted;
    }
}
