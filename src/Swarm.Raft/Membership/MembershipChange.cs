// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Deterministically computes the configuration that results from a change. A single voter can be added or removed directly, because the
/// old and new majorities overlap (thesis §4.1). Larger changes use a joint configuration (paper §6, thesis §4.3).
/// </summary>
internal static class MembershipChange
{
    /// <summary>Calculates the configuration after a change.</summary>
    /// <exception cref="InvalidOperationException">The change is invalid for this configuration.</exception>
    internal static ConfState Apply(ConfState before, ConfChangeV2 change)
    {
        if (change.IsLeave)
        {
            return before.IsJoint ? Leave(before) : throw new InvalidOperationException("there is no joint configuration to leave");
        }

        (bool joint, bool autoLeave) = change.EnterJoint();
        if (before.IsJoint)
        {
            throw new InvalidOperationException($"the joint configuration must end before another change: {before}");
        }

        if (joint && before.Voters.Count == 0)
        {
            throw new InvalidOperationException("a configuration without voters cannot become joint");
        }

        var sets = new Sets(before, joint ? before.Voters : []);
        foreach (ConfChangeSingle single in change.Changes)
        {
            sets.Apply(single);
        }

        if (sets.Voters.Count == 0)
        {
            throw new InvalidOperationException("the last voter cannot be removed");
        }

        ConfState after = sets.State(autoLeave);
        int differing = before.Voters.Except(after.Voters).Count() + after.Voters.Except(before.Voters).Count();
        return joint || differing <= 1
            ? after
            : throw new InvalidOperationException("several voters change, but the change does not use a joint configuration");
    }

    /// <summary>
    /// Like <see cref="Apply"/>, but returns false and keeps the old configuration if the change is invalid. Such a change is a no-op even
    /// when committed.
    /// </summary>
    internal static bool TryApply(ConfState before, ConfChangeV2 change, out ConfState after)
    {
        try
        {
            after = Apply(before, change);
            return true;
        }
        catch (InvalidOperationException)
        {
            after = before;
            return false;
        }
    }

    /// <summary>Decodes the change in an entry.</summary>
    /// <exception cref="ArgumentException">The entry is not a membership change, or its data is not valid.</exception>
    internal static ConfChangeV2 Of(in LogEntry entry)
    {
        try
        {
            return entry.Type switch
            {
                EntryType.ConfChange => ConfChange.Decode(entry.Data.Span).AsV2(),
                EntryType.ConfChangeV2 => ConfChangeV2.Decode(entry.Data.Span),
                _ => throw new ArgumentException($"entry {entry} is not a membership change.", nameof(entry)),
            };
        }
        catch (FormatException e)
        {
            throw new ArgumentException($"entry {entry} is a membership change with invalid data: {e.Message}.", nameof(entry), e);
        }
    }

    private static ConfState Leave(ConfState before) => new(before.Voters, before.Learners.Concat(before.LearnersNext));

    private sealed class Sets(ConfState before, IReadOnlyList<ulong> outgoing)
    {
        private readonly SortedSet<ulong> _learners = [.. before.Learners];
        private readonly SortedSet<ulong> _learnersNext = [.. before.LearnersNext];

        internal SortedSet<ulong> Voters { get; } = [.. before.Voters];

        internal ConfState State(bool autoLeave) => new(Voters, _learners, outgoing, _learnersNext, autoLeave);

        internal void Apply(ConfChangeSingle change)
        {
            ulong id = change.NodeId;
            if (id == 0)
            {
                return;
            }

            switch (change.Type)
            {
                case ConfChangeType.AddNode:
                    Remove(id);
                    Voters.Add(id);
                    break;
                case ConfChangeType.AddLearnerNode:
                    Remove(id);

                    // An outgoing voter keeps its vote until the group leaves the joint configuration. Defer its demotion, or it would
                    // count as both voter and learner.
                    (outgoing.Contains(id) ? _learnersNext : _learners).Add(id);
                    break;
                case ConfChangeType.RemoveNode:
                    Remove(id);
                    break;
                case ConfChangeType.UpdateNode:
                    break;
                default:
                    throw new InvalidOperationException($"unknown kind of change {change.Type}");
            }
        }

        private void Remove(ulong id)
        {
            Voters.Remove(id);
            _learners.Remove(id);
            _learnersNext.Remove(id);
        }
    }
}
