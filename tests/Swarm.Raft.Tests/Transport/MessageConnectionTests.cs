// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Raft.Tests.Transport;

[Level(TestLevel.Long)]
[Collection(nameof(MessageConnectionTests))]
[CollectionDefinition(nameof(MessageConnectionTests), DisableParallelization = true)]
public sealed class MessageConnectionTests
{
    [Fact]
    public async Task BlockedThreadPool_MembersStillConnectOverTls_AndElectALeader()
    {
        using var authority = new TestCertificateAuthority("authority");
        TcpRaftTransportOptions Secure(ulong id) =>
            TcpMember.Options(id) with
            {
                CaCertificate = authority.Certificate,
                Certificate = authority.Issue($"member-{id}"),
            };
        TcpMember[] members = [];
        bool isElected = false;

        StarvedThreadPool.Run(() =>
        {
            members = TcpMember.StartGroup(Secure(1), Secure(2));
            isElected = SpinWait.SpinUntil(() => members.Any(static m => m.Node.LeadingTerm != 0), TestLimits.Hang);
        });

        await using TcpMember a = members[0],
            b = members[1];
        Assert.True(isElected);
    }

    [Fact]
    public async Task SilentConnections_AtTheLimit_DoNotLockAMemberOut()
    {
        TcpRaftTransportOptions own = TcpMember.Options(1) with { Timeout = TimeSpan.FromMinutes(10) };
        TcpRaftTransportOptions peer = TcpMember.Options(2);
        await using TcpMember flooded = TcpMember.StartOne(own, own, peer);
        List<TcpClient> silent = [.. Enumerable.Range(0, 300).Select(static _ => new TcpClient())];
        try
        {
            foreach (TcpClient client in silent)
            {
                await client.ConnectAsync(IPEndPoint.Parse(own.Listen!)).WaitAsync(TestLimits.Hang);
            }

            await using TcpMember late = TcpMember.StartOne(peer, own, peer);
            await flooded.UntilAsync(() => flooded.Node.Leader != 0);
        }
        finally
        {
            silent.ForEach(static client => client.Dispose());
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task BlackHole_IsRedialed(bool afterHandshake)
    {
        TcpRaftTransportOptions own = TcpMember.Options(1) with { Timeout = TimeSpan.FromMinutes(10) };
        TcpRaftTransportOptions peer = TcpMember.Options(2);
        using var listener = new TcpListener(IPEndPoint.Parse(peer.Listen!));
        listener.Start();
        await using TcpMember member = TcpMember.StartOne(own, own, peer);

        // The kernel keeps acknowledging data, as a stuck proxy would.
        using Socket first = await listener.AcceptSocketAsync().WaitAsync(TestLimits.Hang);
        if (afterHandshake)
        {
            first.Send(new byte[4]);
        }

        using Socket second = await listener.AcceptSocketAsync().WaitAsync(TestLimits.Hang);
        Assert.NotEqual(first.RemoteEndPoint, second.RemoteEndPoint);
    }
}
