// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Specifies how a leader confirms its leadership before serving a read (thesis §6.4).</summary>
public enum ReadMode : byte
{
    /// <summary>
    /// The leader exchanges a round of heartbeats with a quorum. Concurrent reads share a round. This mode does not depend on clocks.
    /// </summary>
    Quorum,

    /// <summary>
    /// The leader skips the heartbeat round if a quorum responded recently, because those voters will refuse to elect another leader for a
    /// time. This is safe only if all members' clock rates are within ±10% of each other, and it requires
    /// <see cref="RaftOptions.CheckQuorum"/>. The mode, <see cref="RaftOptions.ElectionTicks"/> and tick interval must match on all members
    /// and cannot change while the group is running.
    /// </summary>
    Lease,
}
