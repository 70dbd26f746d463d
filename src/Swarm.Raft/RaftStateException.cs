// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The exception thrown when a message conflicts with a member's committed state, because its disk lost or altered entries or two members
/// share an id. Stop the member, then either repair its state directory or replace it with a new member.
/// </summary>
public sealed class RaftStateException : Exception
{
    /// <summary>Initializes the exception with a message.</summary>
    /// <param name="message">A description of the conflict.</param>
    public RaftStateException(string message)
        : base(message) { }

    /// <summary>
    /// Gets whether this member has lost entries that it acknowledged, as opposed to holding committed entries that conflict with the
    /// leader's. If so, it can restart with <see cref="HardState.Repair"/>.
    /// </summary>
    public bool HasLostEntries { get; internal init; }
}
