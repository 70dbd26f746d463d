// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A member did not execute a request. <see cref="Code"/> says whether the request may still have had an effect.</summary>
public sealed class RaftException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="code">The reason.</param>
    /// <param name="leader">The id of the current leader; 0 if it is unknown.</param>
    public RaftException(RaftErrorCode code, ulong leader = 0)
        : base(Describe(code, leader))
    {
        Code = code;
        Leader = leader;
    }

    /// <summary>Creates the exception with a text of the program.</summary>
    /// <param name="message">The text: what happened, then what to do.</param>
    /// <param name="code">The reason.</param>
    /// <param name="leader">The id of the current leader; 0 if it is unknown.</param>
    /// <param name="innerException">The cause. Null: none.</param>
    public RaftException(string message, RaftErrorCode code, ulong leader = 0, Exception? innerException = null)
        : base(message, innerException)
    {
        Code = code;
        Leader = leader;
    }

    /// <summary>Gets the reason.</summary>
    public RaftErrorCode Code { get; }

    /// <summary>Gets the id of the current leader; 0 if it is unknown.</summary>
    public ulong Leader { get; }

    private static string Describe(RaftErrorCode code, ulong leader) =>
        code switch
        {
            RaftErrorCode.NotLeader when leader != 0 => $"This member is not the leader. Send the request to member {leader}.",
            RaftErrorCode.NotLeader => "This member is not the leader, and no leader is known now. Try again later.",
            RaftErrorCode.OutcomeUnknown =>
                "The leader changed or the connection failed. The request may still take effect, so retry it only if it is idempotent.",
            RaftErrorCode.Busy => "Too many requests are waiting on this member. Try again later.",
            RaftErrorCode.ChangeNotAllowed => "The members cannot be changed in this way now. Another membership change may be in "
                + "progress. Try again later.",
            RaftErrorCode.InvalidChange => "The members cannot be changed in this way. Check the ids of the members.",
            _ => "The member has stopped. Requests in progress may have been executed. Start the member again.",
        };
}
