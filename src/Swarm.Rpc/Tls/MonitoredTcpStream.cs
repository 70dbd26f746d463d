// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net.Sockets;

namespace Swarm.Rpc.Internal;

/// <summary>
/// A TCP stream that closes soon after the peer becomes unreachable. TCP retransmissions back off during a network outage, so reconnecting
/// is faster than waiting for the old connection to recover.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MonitoredTcpStream : NetworkStream
{
    private readonly TcpMonitor _monitor;

    /// <summary>Creates a stream that owns a connected socket.</summary>
    public MonitoredTcpStream(Socket socket, TimeSpan timeout)
        : base(socket, ownsSocket: true) => _monitor = new TcpMonitor(socket, timeout, TimeProvider.System, Abort);

    /// <inheritdoc/>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        _monitor.OnWrite();
        base.Write(buffer);
    }

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count)
    {
        _monitor.OnWrite();
        base.Write(buffer, offset, count);
    }

    /// <inheritdoc/>
    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        _monitor.OnWrite();
        return base.WriteAsync(buffer, cancellationToken);
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        _monitor.Dispose();
        base.Dispose(disposing);
    }

    private void Abort()
    {
        // Discard unsent data, since the peer cannot receive it.
        Socket.Close(0);
        Dispose();
    }
}
