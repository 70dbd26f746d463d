// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The state of the program, built from the entries of the log. After the same entry, all members have the same state. So the behaviour of
/// the state machine must depend only on the entries. A <see cref="RaftNode"/> calls it from its apply queue: one call at a time, in log
/// order. If a call throws, the member stops.
/// </summary>
public interface IRaftStateMachine
{
    /// <summary>
    /// Applies one committed entry. Only entries of the type <see cref="EntryType.Normal"/> with data contain commands of your program. The
    /// others must not change the state: a leader starts its term with an entry without data, and each membership change is an entry.
    /// </summary>
    /// <remarks>
    /// <see cref="RaftStateMachine"/> receives only the commands. With <c>Swarm.Raft.Hosting</c>, this is true for all state machines.
    /// </remarks>
    /// <returns>The result for the caller who proposed the entry, if that caller waits on this member.</returns>
    object? Apply(in LogEntry entry);

    /// <summary>
    /// Reports that a membership change took effect. The next change can be proposed now. This method is called after <see cref="Apply"/>
    /// of the same entry. After a restart, it is called again for each change that is applied again.
    /// </summary>
    /// <param name="members">The new members.</param>
    void MembersChanged(in LogEntry entry, ConfState members);

    /// <summary>
    /// Creates an unchanging copy of the state after the last applied entry. This call must be fast, because no entry is applied until it
    /// returns. If the state is kept elsewhere, <paramref name="captured"/> can be called later and from any thread. No other snapshot is
    /// requested before that.
    /// </summary>
    /// <param name="captured">Call this once with the copy. The copy is written in another work queue and then disposed.</param>
    void Snapshot(Action<IRaftSnapshotSource> captured);

    /// <summary>
    /// Replaces the complete state by the content of a snapshot. Called at the start if there is a snapshot, and when the leader sends one.
    /// </summary>
    /// <param name="snapshot">The last entry and the members that the snapshot contains.</param>
    /// <param name="content">The data that an <see cref="IRaftSnapshotSource"/> wrote. Reading checks the data and throws if it is
    /// damaged.</param>
    void Restore(SnapshotMetadata snapshot, Stream content);
}
