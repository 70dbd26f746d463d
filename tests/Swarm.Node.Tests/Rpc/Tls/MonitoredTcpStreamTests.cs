// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests.Tls;

public sealed class MonitoredTcpStreamTests
{
    private const int Size = 16 * 1024 * 1024;

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Write_PeerDoesNotReadForLongerThanTheTimeout_ContinuesWhenItReads()
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(listener.LocalEndpoint, cancellationToken);
        using Socket peer = await listener.AcceptSocketAsync(cancellationToken);

        // Linux responds to at most two probes per second, so the timeout must be longer.
        var timeout = TimeSpan.FromSeconds(1.5);
        await using var stream = new MonitoredTcpStream(socket, timeout);
        Task write = stream.WriteAsync(new byte[Size], cancellationToken).AsTask();

        // This delay is the scenario, not synchronization: the peer reads nothing for three times the timeout.
        using var pause = new PeriodicTimer(timeout);
        for (int i = 0; i < 3; i++)
        {
            await pause.WaitForNextTickAsync(cancellationToken);
            Assert.Equal(TaskStatus.WaitingForActivation, write.Status);
        }

        byte[] buffer = new byte[1024 * 1024];
        for (int received = 0; received < Size; )
        {
            int count = await peer.ReceiveAsync(buffer, cancellationToken);
            Assert.NotEqual(0, count);
            received += count;
        }

        await write;
    }
}
