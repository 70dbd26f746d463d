// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Exec;

/// <summary>Opens connections from inside a container's network namespace.</summary>
internal static class ContainerSocket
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
            var connection = new SocketTaskConnection(new NetworkStream(socket, ownsSocket: true));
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
