// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Runtime.Internal;

/// <summary>A task connection over a socket. It owns the stream.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[System.Diagnostics.CodeAnalysis.SuppressMessage("Naming", "CA1710", Justification = "Named after its base class.")]
public sealed class SocketTaskConnection(NetworkStream stream) : TaskConnection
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
