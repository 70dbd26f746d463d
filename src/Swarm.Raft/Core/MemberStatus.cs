// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The information that a leader has about one member.</summary>
public readonly record struct MemberStatus
{
    /// <summary>Gets the id of the member.</summary>
    public ulong Id { get; internal init; }

    /// <summary>Gets the last entry that the member is known to have.</summary>
    public ulong Match { get; internal init; }

    /// <summary>Gets the first entry of the next message.</summary>
    internal ulong Next { get; init; }

    /// <summary>Gets the way in which the leader sends entries to the member.</summary>
    internal ProgressState State { get; init; }

    /// <summary>Gets whether the member sent a message in the current or the last election timeout.</summary>
    public bool RecentActive { get; internal init; }

    /// <summary>Gets whether the member cannot vote.</summary>
    public bool IsLearner { get; internal init; }
}
