// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Runtime.Internal;

/// <summary>A task connection over a socket. It owns the stream.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Naming", "CA1710", Justification = "Named after its base class.")]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SocketTaskConnection(NetworkStream stream) : TaskConnection
{
    /// <summary>Connects to a port on this process's loopback interface.</summary>
    /// <exception cref="SwarmException">FailedPrecondition: nothing is listening.</exception>
    public static async Task<TaskConnection> ConnectAsync(int port, CancellationToken cancellationToken)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, port, cancellationToken);
            var connection = new SocketTaskConnection(new NetworkStream(socket, ownsSocket: true));
            socket = null;
            return connection;
        }
        catch (SocketException e)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot connect to port {port}: {e.Message}", e);
        }
        finally
        {
            socket?.Dispose();
        }
    }

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        stream.ReadAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        stream.WriteAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override Task CompleteWritesAsync(CancellationToken cancellationToken = default)
    {
        try
        {
            stream.Socket.Shutdown(SocketShutdown.Send);
            return Task.CompletedTask;
        }
        catch (SocketException e)
        {
            return Task.FromException(new IOException(e.Message, e));
        }
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            stream.Dispose();
        }

        base.Dispose(disposing);
    }
}
