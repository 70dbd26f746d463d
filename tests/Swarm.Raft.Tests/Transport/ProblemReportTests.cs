// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Swarm.Raft.Tests.Transport;

/// <summary>Tests which connection failures the transport reports, and which are part of a normal start or pause.</summary>
public sealed class ProblemReportTests
{
    [Fact]
    public async Task Peer_ThatIsDownAndThenStarting_IsNotReportedByEitherSide()
    {
        var problems = new ConcurrentQueue<string>();
        TcpRaftTransportOptions own = Patient(1);
        TcpRaftTransportOptions peer = Patient(2) with { OnProblem = problems.Enqueue };
        await using TcpMember member = TcpMember.StartOne(own, own, peer);
        await Eventually.TrueAsync(() => member.Transport.GetUnreachableMembers().Count == 1);

        await using (var starting = new TcpRaftTransport(peer, static () => RaftAddresses.Empty))
        {
            starting.Open(static (request, _) => Task.FromResult(request));
            IOException error = await Assert.ThrowsAsync<IOException>(() => member.Transport.RequestAsync(2, new byte[1]));
            MessageAssert.Mentions(error.Message, "still starting");
        }

        Assert.Empty(problems.Concat(member.Problems));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Peer_ThatStaysDown_IsReportedAfterTheTimeout()
    {
        TcpRaftTransportOptions own = TcpMember.Options(1) with { Timeout = TimeSpan.FromMilliseconds(100) };
        await using TcpMember member = TcpMember.StartOne(own, own, TcpMember.Options(2));

        await member.UntilAsync(() => !member.Problems.IsEmpty);

        MessageAssert.Mentions(Assert.Single(member.Problems), "Member 2 cannot be reached");
    }

    // A member that resumes after a pause finds such connections in its backlog.
    [Theory]
    [InlineData(false, new byte[0])]
    [InlineData(false, new byte[] { 9, 0, 0, 0, 1 })]
    [InlineData(true, new byte[0])]
    [InlineData(true, new byte[] { 0x16, 3, 1, 0, 9, 1 })]
    public async Task Handshake_ThatThePeerAbandoned_IsNotReported(bool usesTls, byte[] sent)
    {
        using var authority = new TestCertificateAuthority("authority");
        TcpRaftTransportOptions options = usesTls ? Secure(1, authority) : Patient(1);
        await using TcpMember member = TcpMember.Join(options);
        using var peer = new TcpClient();
        await peer.ConnectAsync(IPEndPoint.Parse(options.Listen!));
        NetworkStream stream = peer.GetStream();

        await stream.WriteAsync(sent);
        peer.Client.Shutdown(SocketShutdown.Send);
        await stream.CopyToAsync(Stream.Null).WaitAsync(TestLimits.Hang);

        await Eventually.TrueAsync(() => member.Transport.InboundConnections == 0);
        Assert.Empty(member.Problems);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    [Level(TestLevel.Long)]
    public async Task Peer_WithOtherTlsSettings_IsReportedAtOnce(bool callerUsesTls, bool peerUsesTls)
    {
        using var authority = new TestCertificateAuthority("authority");
        using var other = new TestCertificateAuthority("other");
        TcpRaftTransportOptions own = callerUsesTls ? Secure(1, authority) : Patient(1);
        TcpRaftTransportOptions peer = peerUsesTls ? Secure(2, other) : Patient(2);
        await using TcpMember called = TcpMember.Join(peer);
        await using TcpMember caller = TcpMember.StartOne(own, own, peer);

        await Eventually.TrueAsync(() => !called.Problems.IsEmpty || !caller.Problems.IsEmpty);

        Assert.Matches("TLS settings|certificate", called.Problems.Concat(caller.Problems).First());
    }

    private static TcpRaftTransportOptions Patient(ulong id) => TcpMember.Options(id) with { Timeout = TimeSpan.FromMinutes(10) };

    private static TcpRaftTransportOptions Secure(ulong id, TestCertificateAuthority issuer) =>
        Patient(id) with
        {
            CaCertificate = issuer.Certificate,
            Certificate = issuer.Issue($"member-{id}"),
        };
}
