// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>What a <see cref="DomainProxy"/> needs from its node. Tests replace the network.</summary>
/// <param name="GetClusterRangesAsync">Gets the addresses of nodes and containers. Waits until they are known.</param>
/// <param name="Connections">Limits the connections of all of the node's sandboxes.</param>
internal sealed record ProxyHost(
    Func<CancellationToken, Task<IReadOnlyList<IPNetwork>>> GetClusterRangesAsync,
    SemaphoreSlim Connections,
    TimeProvider Time
)
{
    public const int MaxConnections = 4096;

    // The kernel would otherwise grow each buffer to several megabytes, which no sandbox's limit covers.
    private const int SocketBufferBytes = 256 * 1024;

    /// <summary>Gets the function that connects to a port in the sandbox itself. It returns null if nothing is listening there.</summary>
    public required Func<int, CancellationToken, Task<TaskConnection?>> ConnectToSandboxAsync { get; init; }

    public Func<string, Task<IPAddress[]>> ResolveAsync { get; init; } = Dns.GetHostAddressesAsync;

    public Func<EndPoint, CancellationToken, Task<Socket>> ConnectAsync { get; init; } = OpenSocketAsync;

    public Func<IWebProxy> GetUpstream { get; init; } = static () => HttpClient.DefaultProxy;

    public static async Task<Socket> OpenSocketAsync(EndPoint endPoint, CancellationToken stop)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.NoDelay = true;
            socket.ReceiveBufferSize = SocketBufferBytes;
            socket.SendBufferSize = SocketBufferBytes;
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            await socket.ConnectAsync(endPoint, stop);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
