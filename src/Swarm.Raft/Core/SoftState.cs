// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A member's volatile state, which is not persisted.</summary>
/// <param name="Leader">The leader's id, or 0 if no leader is known.</param>
/// <param name="Role">The role of the member.</param>
public readonly record struct SoftState(ulong Leader, RaftRole Role);
