// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The application state, built by applying log entries. Implementations must be deterministic, so that all members reach the same state.
/// <see cref="RaftNode"/> makes one call at a time, in log order, on its apply queue. If a call throws, the member stops.
/// </summary>
public interface IRaftStateMachine
{
    /// <summary>
    /// Applies a committed entry. Only non-empty <see cref="EntryType.Normal"/> entries contain application commands. Membership changes
    /// and the empty entry at the start of each term must not modify the state.
    /// </summary>
    /// <remarks>
    /// A <see cref="RaftStateMachine"/>, or any state machine hosted by <c>Swarm.Raft.Hosting</c>, receives only commands.
    /// </remarks>
    /// <returns>The result to return to the proposer, if it is waiting on this member.</returns>
    object? Apply(in LogEntry entry);

    /// <summary>
    /// Called after <see cref="Apply"/> when a membership change has taken effect and the next one can be proposed. It is also called for
    /// changes replayed after a restart.
    /// </summary>
    /// <param name="members">The new membership.</param>
    void MembersChanged(in LogEntry entry, ConfState members);

    /// <summary>
    /// Captures an immutable copy of the state as of the last applied entry. Return quickly, because no entries are applied in the
    /// meantime. If the state is kept elsewhere, you can call <paramref name="captured"/> later, from any thread; no other snapshot is
    /// requested until then.
    /// </summary>
    /// <param name="captured">The callback to invoke once with the copy, which is then written on another work queue and disposed.</param>
    void Snapshot(Action<IRaftSnapshotSource> captured);

    /// <summary>Replaces the entire state with a snapshot. Called at startup if a snapshot exists, and when the leader sends one.</summary>
    /// <param name="snapshot">The snapshot metadata.</param>
    /// <param name="content">The data written by an <see cref="IRaftSnapshotSource"/>. Reads throw if it is corrupt.</param>
    void Restore(SnapshotMetadata snapshot, Stream content);
}
