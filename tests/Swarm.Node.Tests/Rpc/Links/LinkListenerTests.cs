// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests.Links;

public sealed class LinkListenerTests
{
    [Fact]
    public async Task ConnectionFailsAfterItWasAdmitted_ItsSlotIsReleased()
    {
        var port = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        port.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        port.Listen();
        var host = new FailingHost();
        var authorizer = new CallerAuthorizer(new CallerRules(), new NodeCredentialsSource(null), TimeProvider.System);
        var listener = new LinkListener(port, host, [], authorizer, new ThreadPoolMailboxFactory(), NullLogger.Instance);

        int moreThanTheSlots = (2 * Environment.ProcessorCount) + 1;
        for (int i = 0; i < moreThanTheSlots; i++)
        {
            using var client = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await client.ConnectAsync(port.LocalEndPoint!);
            await client.SendAsync("hello"u8.ToArray());

            // Ends with a reset or with no data when the listener closes the connection.
            await Record.ExceptionAsync(() => client.ReceiveAsync(new byte[1]));
        }

        await listener.StopAsync(TimeSpan.Zero);
        Assert.Equal(moreThanTheSlots, host.Admitted);
    }

    private sealed class FailingHost : ILinkHost
    {
        public int Admitted { get; private set; }

        public TimeSpan HandshakeTimeout => TestLimits.Hang;

        public CallerRole GetAddressRole(EndPoint? peer) => CallerRole.Worker;

        public void OnOverloaded() { }

        public void OnUntrustedNode(IPEndPoint peer) { }

        public IDisposable EnterHandshake(EndPoint? peer, Action close) => Stream.Null;

        public void AcceptHttp2(Socket socket, Action release)
        {
            Admitted++;
            throw new SocketException((int)SocketError.ConnectionReset);
        }

        public SslServerAuthenticationOptions CreateTlsOptions() => throw new NotSupportedException();

        public PeerIdentity Identify(X509Certificate2? certificate, EndPoint? peer) => throw new NotSupportedException();

        public IDisposable WatchCertificate(PeerIdentity peer, Action close) => throw new NotSupportedException();
    }
}
