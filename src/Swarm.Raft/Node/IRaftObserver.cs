// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Receives changes of the leadership, and the error that stopped the member. The apply queue calls it, in order with the applied entries.
/// Implementations must not throw.
/// </summary>
public interface IRaftObserver
{
    /// <summary>
    /// This member became leader, and its state contains all entries that were committed before. It can now act as leader.
    /// </summary>
    /// <param name="term">The term in which this member leads.</param>
    /// <param name="lastIndex">The last applied entry: the first entry of this term.</param>
    void StartedLeading(ulong term, ulong lastIndex);

    /// <summary>This member is no longer the leader.</summary>
    /// <param name="term">The term in which it was the leader.</param>
    void StoppedLeading(ulong term);

    /// <summary>The known leader changed, or there is no known leader now.</summary>
    /// <param name="leader">The id of the leader; 0 if no leader is known.</param>
    /// <param name="term">The term of this leader.</param>
    void LeaderChanged(ulong leader, ulong term);

    /// <summary>The member stopped because of an error.</summary>
    /// <param name="reason">The error: the disk failed, the state machine threw an exception, or the log contradicts the log of the
    /// leader.</param>
    void Failed(Exception reason);
}
