// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Streams snapshots between members. A transfer consists of the message, data chunks and an empty terminating chunk.</summary>
public sealed partial class TcpRaftTransport
{
    // How long the recipient may take to persist a snapshot after its last chunk.
    private static readonly TimeSpan SnapshotEndTimeout = TimeSpan.FromSeconds(60);

    private const int ChunkBytes = 256 * 1024;

    private readonly Dictionary<ulong, CancellationTokenSource> _sending = [];

    /// <inheritdoc/>
    public void SendSnapshot(RaftMessage message, Func<Stream?> open)
    {
        ArgumentNullException.ThrowIfNull(open);
        _ = RunAsync(stop => SendSnapshotAsync(message, open, stop));
    }

    private async Task SendSnapshotAsync(RaftMessage message, Func<Stream?> open, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        lock (_gate)
        {
            // A new snapshot supersedes any transfer in progress, and only the latest result is reported.
            _sending.GetValueOrDefault(message.To)?.Cancel();
            _sending[message.To] = limit;
        }

        bool arrived = false;
        try
        {
            await SendSnapshotAsync(message, open, limit);
            arrived = true;
        }
        catch (Exception e) when (IsConnectionError(e))
        {
            Report($"Member {message.To} did not receive the snapshot up to entry {message.Snapshot!.Index}: {e.Message}");
        }
        finally
        {
            bool isLast;
            lock (_gate)
            {
                isLast = _sending.GetValueOrDefault(message.To) == limit && _sending.Remove(message.To);
            }

            if (isLast)
            {
                // Replication to the member is paused until this is reported.
                Node.ReportSnapshot(message.To, arrived);
            }
        }
    }

    private async Task SendSnapshotAsync(RaftMessage message, Func<Stream?> open, CancellationTokenSource limit)
    {
        await using Stream content = open() ?? throw new IOException("a newer snapshot has replaced it");
        using TcpPeerConnection connection = await OpenAsync(message.To, ConnectionKind.Snapshot, limit.Token);
        connection.Write(message);
        byte[] chunk = new byte[ChunkBytes];
        int read;
        do
        {
            limit.CancelAfter(Options.Timeout);
            read = await content.ReadAsync(chunk, limit.Token);
            connection.Write(chunk.AsSpan(0, read));
            await connection.FlushAsync(limit.Token);
        } while (read > 0);

        limit.CancelAfter(SnapshotEndTimeout);
        _ = await connection.ReadAsync(0, limit.Token);
    }

    private async Task ReceiveSnapshotAsync(TcpPeerConnection connection, CancellationToken stop)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(Options.Timeout);
        RaftMessage message = RaftMessageCodec.Decode(await connection.ReadAsync(Options.MaxMessageBytes, limit.Token));
        if (message.Type != MessageType.MsgSnap || message.Snapshot is null)
        {
            throw new FormatException($"A {message.Type} message was received instead of a snapshot.");
        }

        using RaftIncomingSnapshot snapshot = Node.BeginSnapshot(message);
        while (await connection.ReadAsync(ChunkBytes, limit.Token) is { Length: > 0 } chunk)
        {
            snapshot.Write(chunk);
            limit.CancelAfter(Options.Timeout);
        }

        snapshot.Complete();

        // Send an empty frame to acknowledge that the snapshot is durable.
        connection.Write([]);
        await connection.FlushAsync(stop);
    }
}
