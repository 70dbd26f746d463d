// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The way in which a leader confirms that it still leads, before it responds to a read (thesis §6.4).</summary>
public enum ReadMode : byte
{
    /// <summary>
    /// The leader sends a round of heartbeats to a quorum. Many reads share one round. This mode does not depend on clocks.
    /// </summary>
    Quorum,

    /// <summary>
    /// The leader has a lease: if a quorum responded recently, no round is necessary, because the voters reject elections for a short time.
    /// This is correct only while the clocks of all members run within ±10 % of each other. It needs <see cref="RaftOptions.CheckQuorum"/>.
    /// All members must have the same mode, <see cref="RaftOptions.ElectionTicks"/> and tick interval. These cannot change while the group
    /// runs.
    /// </summary>
    Lease,
}
