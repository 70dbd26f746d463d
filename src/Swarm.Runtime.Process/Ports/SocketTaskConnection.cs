// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Runtime.Process;

/// <summary>A task connection over a socket. It owns the stream.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage("Naming", "CA1710", Justification = "Named after its base class.")]
internal sealed class SocketTaskConnection(NetworkStream stream) : TaskConnection
{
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
