// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Raft;

/// <summary>
/// Base class for a state machine whose commands and results are bytes; see <c>Swarm.Raft.Hosting</c> for typed
/// ones. The state must depend only on the commands, never on the clock, random numbers or files. Calls never overlap.
/// </summary>
public abstract class RaftStateMachine : IRaftStateMachine
{
    /// <summary>Applies a command. If this method throws, the member stops, because its state may no longer match the log.</summary>
    /// <param name="command">The proposed data. Never empty.</param>
    /// <returns>The result for the caller that proposed the command. It can be empty.</returns>
    protected abstract byte[] Apply(ReadOnlySpan<byte> command);

    /// <summary>
    /// Writes the entire state to a memory buffer while commands wait. Override <see cref="CaptureSnapshot"/> to avoid the copy and the
    /// pause.
    /// </summary>
    /// <param name="output">A seekable stream with no size limit. You may dispose it. Flush your writers before returning.</param>
    protected abstract void WriteSnapshot(Stream output);

    /// <summary>Replaces the entire state. Called at startup, and when this member has fallen far behind.</summary>
    /// <remarks>At every start, <c>RaftGroup</c> first tests the snapshot methods by writing and reading the initial state.</remarks>
    /// <param name="input">The snapshot. Reads fill the buffer unless they reach the end. You may dispose the stream.</param>
    protected abstract void ReadSnapshot(Stream input);

    /// <summary>Captures an immutable view of the state, which is then streamed to disk while commands continue.</summary>
    /// <returns>
    /// A callback that writes the view to a forward-only stream, or null (the default) to use <see cref="WriteSnapshot"/>. It runs at most
    /// once, on another thread, so it must not read anything that later commands modify.
    /// </returns>
    protected virtual Action<Stream>? CaptureSnapshot() => null;

    /// <inheritdoc/>
    object? IRaftStateMachine.Apply(in LogEntry entry) =>
        entry.Type == EntryType.Normal && !entry.Data.IsEmpty ? Apply(entry.Data.Span) : null;

    /// <inheritdoc/>
    void IRaftStateMachine.MembersChanged(in LogEntry entry, ConfState members)
    {
        // Membership is not part of the application state.
    }

    /// <inheritdoc/>
    void IRaftStateMachine.Snapshot(Action<IRaftSnapshotSource> captured)
    {
        ArgumentNullException.ThrowIfNull(captured);
        captured(new Source(CaptureSnapshot() ?? BufferSnapshot()));
    }

    /// <inheritdoc/>
    void IRaftStateMachine.Restore(SnapshotMetadata snapshot, Stream content) => RestoreFrom(content);

    /// <summary>Round-trips the initial state, so that broken snapshot code fails before the log depends on it.</summary>
    /// <exception cref="InvalidOperationException">Writing or reading the snapshot failed.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void CheckSnapshots()
    {
        try
        {
            using var content = new MemoryStream();
            using var source = new Source(CaptureSnapshot() ?? BufferSnapshot());
            source.WriteTo(content, CancellationToken.None);
            content.Position = 0;
            RestoreFrom(content);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new InvalidOperationException(
                $"The initial state of {GetType()} failed a snapshot round trip. Check WriteSnapshot and ReadSnapshot. {e.Message}",
                e
            );
        }
    }

    private void RestoreFrom(Stream content)
    {
        try
        {
            ReadSnapshot(new SnapshotInput(content));
        }
        catch (Exception e) when (e is EndOfStreamException or not (IOException or OperationCanceledException or OutOfMemoryException))
        {
            // Other I/O errors come from the storage, and carry their own advice.
            throw new InvalidDataException(
                $"{GetType()} cannot read its snapshot. WriteSnapshot must flush its writers and use the same format. {e.Message}",
                e
            );
        }
    }

    private Action<Stream> BufferSnapshot()
    {
        var buffer = new SnapshotBuffer();
        WriteSnapshot(buffer);
        return buffer.DrainTo;
    }

    private sealed class Source(Action<Stream> write) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken) => write(new CountingStream(content, cancellationToken));

        public void Dispose() { }
    }
}
