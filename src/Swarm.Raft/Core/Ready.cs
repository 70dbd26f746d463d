// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// A batch of work for the application. These steps can run in any order, or concurrently:
/// <list type="bullet">
/// <item>Send <see cref="Messages"/>.</item>
/// <item>Write <see cref="Snapshot"/>, <see cref="Entries"/> and <see cref="HardState"/>, in that order. Once they are durable, send
/// <see cref="MessagesAfterPersist"/> and call <see cref="RawNode.Persisted"/>.</item>
/// <item>Apply <see cref="Committed"/>, then call <see cref="RawNode.Applied"/>.</item>
/// </list>
/// Several <see cref="Ready"/> batches can be in flight, but they must be persisted in the order they were taken. Both message buffers are
/// reused after <see cref="RawNode.Persisted"/>; entry buffers are never modified.
/// </summary>
public readonly struct Ready
{
    /// <summary>Gets the current leader and this member's role, or null if neither has changed.</summary>
    public SoftState? SoftState { get; init; }

    /// <summary>Gets the state to persist, if it has changed.</summary>
    public HardState? HardState { get; init; }

    /// <summary>Gets the entries to persist. They replace any stored entries at the same or a higher index.</summary>
    public ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>Gets a snapshot from the leader that replaces the entire application state, or null if there is none.</summary>
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>
    /// Gets the entries to apply, in order. Call <see cref="RawNode.ApplyConfChange(in LogEntry)"/> for each membership change as you reach
    /// it. No further entries are delivered until you report these as applied.
    /// </summary>
    public ReadOnlyMemory<LogEntry> Committed { get; init; }

    /// <summary>
    /// Gets the messages to send immediately. A leader can replicate entries while writing them to disk (thesis §10.2.1).
    /// </summary>
    public ReadOnlyMemory<RaftMessage> Messages { get; init; }

    /// <summary>Gets the messages that must not be sent until this batch is durable.</summary>
    public ReadOnlyMemory<RaftMessage> MessagesAfterPersist { get; init; }

    /// <summary>Gets the confirmed reads.</summary>
    public IReadOnlyList<ReadState> ReadStates { get; init; }

    /// <summary>
    /// Gets whether the batch must be flushed to disk before proceeding. If false, at most the commit index has changed, which is safe to
    /// lose in a crash. Committing a membership change always requires a flush.
    /// </summary>
    public bool MustSync { get; init; }

    /// <summary>The term in which this member's vote for itself counts once this batch is durable, or 0 if none.</summary>
    internal ulong VoteForSelf { get; init; }
}
