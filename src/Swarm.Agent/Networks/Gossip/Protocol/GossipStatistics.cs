// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Gossip;

/// <summary>Counters of a <see cref="GossipMachine"/> since its creation. Immutable.</summary>
/// <param name="IgnoredMessages">Messages that were malformed, too large, or had impossible values.</param>
/// <param name="Suspicions">How often this member suspected another member, and informed the others.</param>
/// <param name="Refutations">How often another member wrongly suspected this member.</param>
public readonly record struct GossipStatistics(long IgnoredMessages, long Suspicions, long Refutations);
