// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net.Security;
using Swarm.Core;

namespace Swarm.Rpc.Links;

/// <summary>Connects a link to its TLS stream. Reads run on the poller thread, and writes run in the link's mailbox.</summary>
internal sealed class TlsWire(SslStream tls, PolledStream socket, LinkEnd link) : ILinkWire
{
    private const int ReadSize = 32 * 1024;
    private const int MaxWaitingReads = 16;

    private int _waitingReads;

    public int Unsent => socket.Unsent;

    /// <summary>Starts the read loop after the handshake. Returns false if the connection is closed.</summary>
    public bool TryStart()
    {
        socket.Drained = () => link.Mailbox.Post(link.Flush);
        link.Mailbox.Post(() => link.Attach(this));
        return socket.TryMoveToLinks(() => _ = ReadAsync());
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        try
        {
            tls.Write(bytes);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // Closing the socket causes the read loop to close the link.
            Close();
        }
    }

    public void Close() => socket.Dispose();

    private async Task ReadAsync()
    {
        SwarmException reason = new(SwarmErrorCode.Unavailable, "the remote node closed the connection");
        byte[] buffer = new byte[ReadSize];
        try
        {
            while (await tls.ReadAsync(buffer) is > 0 and var count)
            {
                Deliver(buffer.AsSpan(0, count));
                if (Volatile.Read(ref _waitingReads) > MaxWaitingReads)
                {
                    var processed = new TaskCompletionSource();
                    link.Mailbox.Post(() => SocketPoller.Links.Post(processed.SetResult));
                    await processed.Task;
                }
            }
        }
        catch (Exception e)
        {
            reason = e as SwarmException ?? new SwarmException(SwarmErrorCode.Unavailable, $"the connection was lost: {e.Message}", e);
        }

        link.Mailbox.Post(() =>
        {
            link.Close(reason);
            tls.Dispose();
        });
    }

    private void Deliver(ReadOnlySpan<byte> bytes)
    {
        int count = bytes.Length;
        byte[] copy = ArrayPool<byte>.Shared.Rent(count);
        bytes.CopyTo(copy);
        Interlocked.Increment(ref _waitingReads);
        link.Mailbox.Post(() =>
        {
            link.Receive(copy.AsSpan(0, count));
            ArrayPool<byte>.Shared.Return(copy);
            Interlocked.Decrement(ref _waitingReads);
        });
    }
}
