// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Uses real sockets. Each worker connects from its own loopback address, which only Linux allows.</summary>
[Needs(TestMachine.Linux)]
public sealed class HandshakeAdmissionTests
{
    // The start of a TLS record, long enough to be routed but never completed.
    private static readonly byte[] Unfinished = [22, 3, 1, 63, 0, .. new byte[4096]];

    private readonly TlsCluster _cluster = new();

    [Fact]
    [Slow]
    public async Task WorkersHoldEverySlot_OneMoreIsRejected_AndAManagerGetsThrough()
    {
        await using RpcServer server = await _cluster.ServeAsync(static options =>
        {
            // With this clock stopped, no slot expires, as on a server that makes no progress.
            options.Time = new FakeTimeProvider(DateTimeOffset.UtcNow);
            options.Mailboxes = new ThreadPoolMailboxFactory();
            options.GetAddressRole = static address => address.Equals(IPAddress.Loopback) ? CallerRole.Manager : CallerRole.Worker;
        });
        List<Socket> workers = [];
        for (int i = 0; i <= 2 * Environment.ProcessorCount; i++)
        {
            workers.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
            workers[i].Bind(new IPEndPoint(new IPAddress([127, 9, (byte)(i / 250), (byte)(1 + (i % 250))]), 0));
            await workers[i].ConnectAsync(server.RemoteEndPoint!);
            await workers[i].SendAsync(Unfinished);
        }

        var credentials = new NodeCredentialsSource(_cluster.Issue("m2", NodeRole.Manager));
        await using IRpcConnection manager = TlsCluster.Connect(server, RpcTrust.Mutual(credentials));
        string caller = await TlsCluster.CallAsync(manager, "/docker.swarmkit.v1.Control/ListNodes");
        await Eventually.TrueAsync(() => workers.Exists(IsClosed));

        Assert.StartsWith("Manager|", caller, StringComparison.Ordinal);
        Assert.Single(workers, IsClosed);
        workers.ForEach(static worker => worker.Dispose());

        static bool IsClosed(Socket socket) => socket.Poll(0, SelectMode.SelectRead);
    }

    [Fact]
    public async Task ClientLeftAfterItsHello_IsDetectedWithoutReading()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndpoint);
        await client.SendAsync(Unfinished);
        using Socket accepted = await listener.AcceptSocketAsync();
        Assert.False(TcpMonitor.IsClosed(accepted));

        client.Dispose();

        await Eventually.TrueAsync(() => TcpMonitor.IsClosed(accepted));
        Assert.Equal(Unfinished.Length, accepted.Available);
    }
}
