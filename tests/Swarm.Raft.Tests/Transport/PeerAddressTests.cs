// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Raft.Tests.Transport;

/// <summary>Tests a transport that dials a peer by host name, with real sockets and a fake resolver.</summary>
[Level(TestLevel.Long)]
public sealed class PeerAddressTests
{
    private volatile IPAddress _record = IPAddress.Loopback;

    [Fact]
    public async Task Peer_WhoseNameMovesToANewAddress_IsRedialedThere()
    {
        // macOS has only one IPv4 loopback address.
        var next = new IPEndPoint(IPAddress.Parse(OperatingSystem.IsMacOS() ? "::1" : "127.0.0.2"), TestPorts.Take());
        string name = $"peer.test:{next.Port}";
        TcpRaftTransportOptions own = TcpMember.Options(1) with { Resolve = _ => [_record] };
        TcpRaftTransportOptions peer = TcpMember.Options(2) with
        {
            Listen = name,
            AllowUnauthenticated = true,
            Resolve = _ => [next.Address],
        };
        using var old = new TcpListener(_record, next.Port);
        old.Start();
        await using TcpMember member = TcpMember.StartOne(own, own, peer);

        // The old address accepts the handshake and then goes silent.
        using Socket stale = await old.AcceptSocketAsync().WaitAsync(TestLimits.Hang);
        stale.Send(new byte[4]);
        await using TcpMember moved = TcpMember.StartOne(peer, own, peer);
        _record = next.Address;

        // An election needs a connection in each direction.
        await member.UntilAsync(() => member.Node.Leader != 0);
        Assert.Equal(name, member.Transport.FindAddress(2));
    }
}
