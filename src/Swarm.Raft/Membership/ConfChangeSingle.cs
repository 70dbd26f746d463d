// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>One of the changes in a <see cref="ConfChangeV2"/>.</summary>
/// <param name="Type">The kind of change.</param>
/// <param name="NodeId">The member's id, or 0 for a no-op.</param>
public readonly record struct ConfChangeSingle(ConfChangeType Type, ulong NodeId);
