// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Rpc.Links;

namespace Swarm.Rpc.Tests.Links;

/// <summary>Tests the sockets underneath a link. These tests don't need TLS, so they also run under Wine.</summary>
public sealed class PolledStreamTests
{
    [Fact]
    public async Task Write_MoreThanTheKernelTakes_DoesNotBlock_AndArrivesOnADedicatedThread()
    {
        using var port = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        port.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        port.Listen();
        var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(port.LocalEndPoint!);
        await using PolledStream writer = Open(client);
        await using PolledStream reader = Open(await port.AcceptAsync());
        byte[] sent = [.. Enumerable.Range(0, 32_000_000).Select(static i => (byte)(i % 251))];
        byte[] received = new byte[sent.Length];

        foreach (byte[] part in sent.Chunk(100_000))
        {
            await writer.WriteAsync(part);
        }

        Assert.NotEqual(0, writer.Unsent);
        var reading = new TaskCompletionSource<Task<bool>>(TaskCreationOptions.RunContinuationsAsynchronously);
        SocketPoller.Links.Post(() => reading.SetResult(ReadAsync()));
        Assert.True(await reading.Task.Unwrap().WaitAsync(TestLimits.Hang));
        Assert.True(sent.AsSpan().SequenceEqual(received));

        async Task<bool> ReadAsync()
        {
            await reader.ReadExactlyAsync(received);
            await writer.DisposeAsync();
            return await reader.ReadAsync(new byte[1]) == 0 && DedicatedThread.IsCurrent;
        }
    }

    [Fact]
    public async Task Call_NobodyListens_WasNotSent()
    {
        await using IRpcConnection connection = new LinkConnector(
            RpcTrust.Unverified,
            new RpcClientOptions { ConnectTimeout = TestLimits.Hang },
            new ThreadPoolMailboxFactory()
        ).Connect($"localhost:{TestPorts.Take()}", SwarmRoleNames.Manager);

        RpcException error = await Assert.ThrowsAsync<RpcException>(async () =>
            await new Dispatcher.DispatcherClient(connection.Invoker).HeartbeatAsync(new HeartbeatRequest())
        );

        Assert.True(RpcErrors.Classify(error) == CallFailure.NotSent, error.ToString());
    }

    private static PolledStream Open(Socket socket)
    {
        socket.Blocking = false;
        return new PolledStream(socket, SocketPoller.Links, TimeProvider.System);
    }
}
