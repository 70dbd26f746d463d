// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Base class for a simple state machine: commands and results are bytes. After the same commands, all members must have the same state. So
/// the state must depend only on the commands, and not on the time, on random numbers or on files. Calls never overlap.
/// </summary>
/// <remarks>
/// For a snapshot, this class copies the complete state into memory, up to 2 GiB. No command is applied during this time. Implement
/// <see cref="IRaftStateMachine"/> if your state is large.
/// </remarks>
public abstract class RaftStateMachine : IRaftStateMachine
{
    /// <summary>Changes the state. If this method throws, the member stops, because its state no longer matches the log.</summary>
    /// <param name="command">The data that a member proposed. Never empty.</param>
    /// <returns>The result for the caller who proposed the command. It can be empty.</returns>
    protected abstract byte[] Apply(ReadOnlySpan<byte> command);

    /// <summary>Writes the complete state.</summary>
    /// <param name="output">A stream in memory.</param>
    protected abstract void WriteSnapshot(Stream output);

    /// <summary>Replaces the complete state. Called at the start, and when this member was far behind.</summary>
    /// <param name="input">The data that <see cref="WriteSnapshot"/> wrote.</param>
    protected abstract void ReadSnapshot(Stream input);

    /// <inheritdoc/>
    object? IRaftStateMachine.Apply(in LogEntry entry) =>
        entry.Type == EntryType.Normal && !entry.Data.IsEmpty ? Apply(entry.Data.Span) : null;

    /// <inheritdoc/>
    void IRaftStateMachine.MembersChanged(in LogEntry entry, ConfState members)
    {
        // The members are not part of the state.
    }

    /// <inheritdoc/>
    void IRaftStateMachine.Snapshot(Action<IRaftSnapshotSource> captured)
    {
        ArgumentNullException.ThrowIfNull(captured);
        var copy = new MemoryStream();
        WriteSnapshot(copy);
        captured(new Copy(copy));
    }

    /// <inheritdoc/>
    void IRaftStateMachine.Restore(SnapshotMetadata snapshot, Stream content) => ReadSnapshot(content);

    private sealed class Copy(MemoryStream content) : IRaftSnapshotSource
    {
        public void WriteTo(Stream output, CancellationToken cancellationToken) => content.WriteTo(output);

        public void Dispose() => content.Dispose();
    }
}
