// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// A snapshot that is being received from the leader. If it is disposed before <see cref="Complete"/>, it is deleted. Not thread-safe.
/// </summary>
public sealed class RaftIncomingSnapshot : IDisposable
{
    private readonly RaftNode _node;
    private readonly RaftMessage _message;
    private readonly IRaftSnapshotWriter? _writer;

    internal RaftIncomingSnapshot(RaftNode node, in RaftMessage message, IRaftSnapshotWriter? writer)
    {
        _node = node;
        _message = message;
        _writer = writer;
    }

    /// <summary>Writes the next chunk of the content.</summary>
    /// <param name="chunk">The received data.</param>
    /// <exception cref="IOException">The disk failed, and the member stops. Dispose the snapshot and return an error to the
    /// leader.</exception>
    public void Write(ReadOnlySpan<byte> chunk)
    {
        try
        {
            _writer?.Content.Write(chunk);
        }
        catch (IOException e)
        {
            _node.Stop(e);
            throw;
        }
    }

    /// <summary>Makes the complete snapshot durable and passes its message to the member. Call this after the last chunk.</summary>
    /// <exception cref="IOException">The disk failed, and the member stops.</exception>
    public void Complete()
    {
        try
        {
            _writer?.Commit();
        }
        catch (IOException e)
        {
            _node.Stop(e);
            throw;
        }

        _node.Receive(_message);
    }

    /// <inheritdoc/>
    public void Dispose() => _writer?.Dispose();
}
