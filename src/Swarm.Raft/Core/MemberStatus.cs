// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The information that a leader has about one member.</summary>
/// <param name="Id">The id of the member.</param>
/// <param name="Match">The last entry that the member is known to have.</param>
/// <param name="Next">The first entry of the next message.</param>
/// <param name="State">The way in which the leader sends entries to the member.</param>
/// <param name="RecentActive">True if the member sent a message in the current or the last election timeout.</param>
/// <param name="IsLearner">True if the member cannot vote.</param>
public readonly record struct MemberStatus(ulong Id, ulong Match, ulong Next, ProgressState State, bool RecentActive, bool IsLearner);
