// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The reason that a request failed.</summary>
public enum RaftErrorCode
{
    /// <summary>
    /// This member is not the leader, or lost leadership before the entry was committed. The request had no effect; send it to the leader.
    /// </summary>
    NotLeader,

    /// <summary>
    /// Leadership was lost, or a snapshot replaced the entry, before the commit was confirmed. The request may have taken effect, or may do
    /// so later.
    /// </summary>
    OutcomeUnknown,

    /// <summary>Too many requests are pending. The request had no effect; try again later.</summary>
    Busy,

    /// <summary>Another membership change is in progress, or this one is not currently valid. The request had no effect.</summary>
    ChangeNotAllowed,

    /// <summary>The member has stopped. Requests in progress may have been executed.</summary>
    Stopped,

    /// <summary>
    /// The membership change can never succeed, for example because it removes the last voter. The request had no effect. Reported only by
    /// <c>RaftGroup</c>.
    /// </summary>
    InvalidChange,
}
