// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The exception thrown when a Raft request fails. <see cref="Code"/> indicates whether the request may still have taken effect.
/// </summary>
public sealed class RaftException : Exception
{
    /// <summary>Initializes a new instance with the default message for an error code.</summary>
    /// <param name="code">The error code.</param>
    /// <param name="leader">The current leader's id, or 0 if unknown.</param>
    public RaftException(RaftErrorCode code, ulong leader = 0)
        : base(Describe(code, leader))
    {
        Code = code;
        Leader = leader;
    }

    /// <summary>Initializes a new instance with a custom message.</summary>
    /// <param name="message">A message that explains what happened and what to do.</param>
    /// <param name="code">The error code.</param>
    /// <param name="leader">The current leader's id, or 0 if unknown.</param>
    /// <param name="innerException">The exception that caused this one, if any.</param>
    public RaftException(string message, RaftErrorCode code, ulong leader = 0, Exception? innerException = null)
        : base(message, innerException)
    {
        Code = code;
        Leader = leader;
    }

    /// <summary>Gets the error code.</summary>
    public RaftErrorCode Code { get; }

    /// <summary>Gets the current leader's id, or 0 if unknown.</summary>
    public ulong Leader { get; }

    private static string Describe(RaftErrorCode code, ulong leader) =>
        code switch
        {
            RaftErrorCode.NotLeader when leader != 0 => $"This member is not the leader. Send the request to member {leader}.",
            RaftErrorCode.NotLeader => "This member is not the leader, and no leader is currently known. Try again later.",
            RaftErrorCode.OutcomeUnknown =>
                "The leader changed or the connection failed. The request may still take effect, so retry it only if it is idempotent.",
            RaftErrorCode.Busy => "Too many requests are pending on this member. Try again later.",
            RaftErrorCode.ChangeNotAllowed =>
                "The membership change is not allowed right now. Another membership change may be in progress. Try again later.",
            RaftErrorCode.InvalidChange => "The membership change is invalid. Check the member IDs.",
            _ => "The member has stopped. In-flight requests may have been executed. Restart the member.",
        };
}
