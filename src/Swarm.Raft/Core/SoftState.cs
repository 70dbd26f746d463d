// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The state that a member does not keep after a crash.</summary>
/// <param name="Leader">The id of the leader; 0 if no leader is known.</param>
/// <param name="Role">The role of the member.</param>
public readonly record struct SoftState(ulong Leader, RaftRole Role);
