// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// A member received information that contradicts its committed state. Its disk lost or changed entries, or two members use the same id.
/// Stop the member. Then repair its state directory, or remove the member and add a new one.
/// </summary>
public sealed class RaftStateException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The contradiction.</param>
    public RaftStateException(string message)
        : base(message) { }

    /// <summary>
    /// Gets whether this member lacks entries that it has confirmed. Then it can start again with <see cref="HardState.Repair"/>. False if its
    /// committed entries differ from those of the leader.
    /// </summary>
    public bool HasLostEntries { get; internal init; }
}
