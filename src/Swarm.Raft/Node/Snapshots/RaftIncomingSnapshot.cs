// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// A snapshot being received from the leader. Disposing it before <see cref="Complete"/> discards it. This class is not thread-safe.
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
    /// <exception cref="IOException">
    /// The disk failed and the member has stopped. Dispose the snapshot and return an error to the leader.
    /// </exception>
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

    /// <summary>Persists the snapshot and delivers it to the member. Call this after writing the last chunk.</summary>
    /// <exception cref="IOException">The disk failed and the member has stopped.</exception>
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
