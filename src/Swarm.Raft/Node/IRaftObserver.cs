// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Receives leadership changes and fatal errors. Methods are called on the apply queue, in order with applied entries, and must not throw.
/// </summary>
public interface IRaftObserver
{
    /// <summary>Called when this member has become leader and applied all previously committed entries.</summary>
    /// <param name="term">The term in which this member leads.</param>
    /// <param name="lastIndex">The last applied index, which is that of the term's first entry.</param>
    void StartedLeading(ulong term, ulong lastIndex);

    /// <summary>Called when this member is no longer the leader.</summary>
    /// <param name="term">The term in which it was the leader.</param>
    void StoppedLeading(ulong term);

    /// <summary>Called when the leader changes or becomes unknown.</summary>
    /// <param name="leader">The leader's id, or 0 if no leader is known.</param>
    /// <param name="term">The current term.</param>
    void LeaderChanged(ulong leader, ulong term);

    /// <summary>Called when the member stops because of an error.</summary>
    /// <param name="reason">The error, such as a disk failure, a state machine exception or a conflict with the leader's log.</param>
    void Failed(Exception reason);
}
