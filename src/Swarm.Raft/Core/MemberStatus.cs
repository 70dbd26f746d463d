// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The leader's view of a member.</summary>
public readonly record struct MemberStatus
{
    /// <summary>Gets the id of the member.</summary>
    public ulong Id { get; internal init; }

    /// <summary>Gets the index of the last entry that the member is known to have.</summary>
    public ulong Match { get; internal init; }

    /// <summary>Gets the index of the next entry to send.</summary>
    internal ulong Next { get; init; }

    /// <summary>Gets the member's replication state.</summary>
    internal ProgressState State { get; init; }

    /// <summary>Gets whether the member has responded during the current or previous election timeout.</summary>
    public bool RecentActive { get; internal init; }

    /// <summary>Gets whether the member is a non-voting learner.</summary>
    public bool IsLearner { get; internal init; }
}
