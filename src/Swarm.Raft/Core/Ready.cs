// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The work that a member requests. Do these three things in any order, or at the same time:
/// <list type="bullet">
/// <item>Send <see cref="Messages"/>.</item>
/// <item>Write <see cref="Snapshot"/>, <see cref="Entries"/> and <see cref="HardState"/>, in this order. When everything is durable, send
/// <see cref="MessagesAfterPersist"/> and call <see cref="RawNode.Persisted"/>.</item>
/// <item>Apply <see cref="Committed"/>. Then call <see cref="RawNode.Applied"/>.</item>
/// </list>
/// Several <see cref="Ready"/>s can be in progress. They must become durable in the order in which they were taken. After
/// <see cref="RawNode.Persisted"/>, the member reuses the memory of both lists of messages. The memory of entries never changes.
/// </summary>
public readonly struct Ready
{
    /// <summary>Gets the leader and the role of this member, if one of them changed.</summary>
    public SoftState? SoftState { get; init; }

    /// <summary>Gets the state to keep after a crash, if it changed.</summary>
    public HardState? HardState { get; init; }

    /// <summary>Gets the entries to write. They replace all written entries with the same or a higher index.</summary>
    public ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>Gets a snapshot from the leader that replaces the complete state of the program; null for none.</summary>
    public SnapshotMetadata? Snapshot { get; init; }

    /// <summary>
    /// Gets the entries to apply, in order. Call <see cref="RawNode.ApplyConfChange(in LogEntry)"/> for each membership change, in its
    /// place in this order. You get no more entries until you report that these are applied.
    /// </summary>
    public ReadOnlyMemory<LogEntry> Committed { get; init; }

    /// <summary>Gets the messages to send immediately. A leader can send entries while its own disk writes them (thesis §10.2.1).</summary>
    public ReadOnlyMemory<RaftMessage> Messages { get; init; }

    /// <summary>Gets the messages that depend on the data to write. Send them only when this data is durable.</summary>
    public ReadOnlyMemory<RaftMessage> MessagesAfterPersist { get; init; }

    /// <summary>Gets the confirmed reads.</summary>
    public IReadOnlyList<ReadState> ReadStates { get; init; }

    /// <summary>
    /// Gets whether the data must be durable before the next step. If false, at most the commit index changed, and a crash may lose the new
    /// value. If the new commit index includes a membership change, this property is true.
    /// </summary>
    public bool MustSync { get; init; }

    /// <summary>The term in which this member votes for itself when this data is durable; 0 for none.</summary>
    internal ulong VoteForSelf { get; init; }
}
