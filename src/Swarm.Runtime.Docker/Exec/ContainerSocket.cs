// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>A connection whose socket was created inside a container's network namespace.</summary>
internal sealed class ContainerSocket(NetworkStream stream) : TaskConnection
{
    private static readonly IPAddress[] Loopbacks = [IPAddress.Loopback, IPAddress.IPv6Loopback];

    /// <summary>Connects to a container's loopback interface, directly if possible and otherwise through BusyBox.</summary>
    public static async Task<TaskConnection> ConnectAsync(ExecTarget target, int port, CancellationToken stop)
    {
        foreach (IPAddress address in Loopbacks)
        {
            if (await TryConnectAsync(target, address, port, stop) is { } connection)
            {
                return connection;
            }
        }

        throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"nothing is listening on port {port} in the container");
    }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        stream.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        stream.WriteAsync(buffer, cancellationToken);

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

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            stream.Dispose();
        }

        base.Dispose(disposing);
    }

    private static async Task<TaskConnection?> TryConnectAsync(ExecTarget target, IPAddress address, int port, CancellationToken stop)
    {
        Socket? socket = null;
        try
        {
            if (OperatingSystem.IsLinux() && target.UsesHostKernel)
            {
                socket = HostKernel.TryCreateSocket(target.Container, address);
            }

            if (socket is null)
            {
                return await ExecTunnel.TryOpenAsync(target, address, port, stop);
            }

            socket.NoDelay = true;
            await socket.ConnectAsync(address, port, stop);
            var connection = new ContainerSocket(new NetworkStream(socket, ownsSocket: true));
            socket = null;
            return connection;
        }
        catch (SocketException e) when (e.SocketErrorCode != SocketError.TooManyOpenSockets)
        {
            return null;
        }
        finally
        {
            socket?.Dispose();
        }
    }
}
