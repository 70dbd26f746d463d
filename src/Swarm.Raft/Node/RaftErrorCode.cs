// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The reason why a member did not execute a request.</summary>
public enum RaftErrorCode
{
    /// <summary>
    /// This member is not the leader, or lost the leadership before the entry was committed. Nothing was executed. Send the request to the
    /// leader.
    /// </summary>
    NotLeader,

    /// <summary>
    /// The outcome is unknown: the leadership ended, or a snapshot replaced the entry, before the commit was known. The request may have
    /// been executed, or may still be executed.
    /// </summary>
    OutcomeUnknown,

    /// <summary>Too many requests are waiting. Nothing was executed. Try again later.</summary>
    Busy,

    /// <summary>Another membership change is in progress, or this change is not valid now. Nothing was executed.</summary>
    ChangeNotAllowed,

    /// <summary>The member has stopped. Requests in progress may have been executed.</summary>
    Stopped,

    /// <summary>
    /// A retry of this membership change cannot succeed, for example because it removes the last voter. Nothing was executed. Only
    /// <c>RaftGroup</c> reports this.
    /// </summary>
    InvalidChange,
}
