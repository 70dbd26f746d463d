// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net.Sockets;

namespace Swarm.Rpc.Internal;

/// <summary>
/// A TCP connection that ends soon after the other machine becomes unreachable. After a network interruption, TCP repeats packets at
/// intervals that grow with the length of the interruption. A new connection works sooner.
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
        // Do not wait for the data that the other machine cannot receive.
        Socket.Close(0);
        Dispose();
    }
}
