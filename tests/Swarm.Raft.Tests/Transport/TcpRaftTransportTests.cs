// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Swarm.Raft.Tests.Transport;

/// <summary>Tests the transport with real members and sockets on loopback.</summary>
[Level(TestLevel.Long)]
public sealed class TcpRaftTransportTests
{
    [Fact]
    public async Task Group_LosesItsLeader_Continues_AndANewMemberGetsASnapshot()
    {
        TcpMember[] members = TcpMember.StartGroup(TcpMember.Options(1), TcpMember.Options(2), TcpMember.Options(3));
        await using TcpMember a = members[0],
            b = members[1],
            c = members[2];
        TcpMember leader = await GetLeaderAsync(members);
        await leader.ProposeAsync("first");
        await Task.WhenAll(members.Select(m => m.UntilAsync(() => m.Said is ["first"])));

        await leader.DisposeAsync();
        TcpMember[] others = [.. members.Except([leader])];
        leader = await GetLeaderAsync(others);
        for (int i = 0; i < 50; i++)
        {
            await leader.ProposeAsync($"{i}");
        }

        TcpRaftTransportOptions options = TcpMember.Options(4);
        await using TcpMember added = TcpMember.Join(options);
        await leader
            .Node.ChangeMembersAsync(RaftAddresses.CreateChange(ConfChangeType.AddNode, 4, options.Listen!))
            .WaitAsync(TestLimits.Hang);
        await added.UntilAsync(() => added.Said.Length == 51);

        Assert.True(added.Restored > 0);
        Assert.Equal(leader.Said, added.Said);
    }

    [Fact]
    public async Task Snapshot_ThatOutlastsTheTimeoutButKeepsProgressing_ArrivesInOneTransfer()
    {
        TimeSpan timeout = TimeSpan.FromSeconds(3);
        TcpRaftTransportOptions one = TcpMember.Options(1) with { Timeout = timeout };
        TcpRaftTransportOptions two = TcpMember.Options(2) with { Timeout = timeout };

        // Two of four members cannot elect a leader, so nothing retries a failed transfer.
        await using TcpMember receiver = TcpMember.Join(two);
        await using TcpMember sender = TcpMember.StartOne(one, one, two, TcpMember.Options(3), TcpMember.Options(4));
        await Eventually.TrueAsync(() => sender.Node.Members.Voters.Count == 4 && sender.Transport.FindAddress(2) is not null);
        var message = new RaftMessage
        {
            Type = MessageType.MsgSnap,
            From = 1,
            To = 2,
            Term = 1000,
            Snapshot = new SnapshotMetadata(100, 1000, sender.Node.Members),
        };

        // At one byte per tick, the state alone takes twice the timeout.
        string state = new('x', 60);
        using var pace = new PeriodicTimer(2 * timeout / state.Length);
        await using var content = new ThrottledStream(pace);
        RaftAddresses.Empty.Write(content);
        await content.WriteAsync(Encoding.UTF8.GetBytes(state));
        content.Position = 0;

        sender.Transport.SendSnapshot(message, () => content);

        await Eventually.TrueAsync(() => receiver.Restored > 0, () => string.Join('\n', sender.Problems.Concat(receiver.Problems)));
        Assert.Equal(state, Assert.Single(receiver.Said));
        Assert.DoesNotContain(sender.Problems, p => p.Contains("snapshot", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Connection_FromAnotherGroupOrMember_IsRejectedOnBothSidesWithTheReason()
    {
        TcpRaftTransportOptions one = TcpMember.Options(1),
            two = TcpMember.Options(2, "other"),
            three = TcpMember.Options(3);
        await using TcpMember first = TcpMember.Join(one),
            other = TcpMember.Join(two),
            wrong = TcpMember.Join(three);

        // Member 1 expects to find members 2 and 4 of its own group on ports that belong to two other programs.
        TcpRaftTransportOptions nine = TcpMember.Options(9);
        await using TcpMember caller = TcpMember.StartOne(nine, nine, two, three with { Id = 4 });
        await caller.UntilAsync(() => caller.Problems.Count(p => p.Contains("rejected the connection", StringComparison.Ordinal)) == 2);

        Assert.Contains(caller.Problems, p =>
            p.Contains($"{two.Listen}", StringComparison.Ordinal)
            && p.Contains("this member belongs to group 'other', not 'test'", StringComparison.Ordinal)
        );
        Assert.Contains(caller.Problems, p =>
            p.Contains("this is member 3, but member 9 expected member 4 at this address", StringComparison.Ordinal)
        );
        await other.UntilAsync(() => other.Problems.Any(p => p.Contains("not 'test'", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\n\r\n")]
    [InlineData("\u0010\0\0\0RAFT0000000000000000000000000000")]
    [InlineData("\u0001\0\0\0R")]
    public async Task Connection_FromAnUnknownPeer_IsClosed_AndTheMemberWorks(string sent)
    {
        TcpRaftTransportOptions options = TcpMember.Options(1);
        await using TcpMember member = TcpMember.StartGroup(options)[0];
        using var stranger = new TcpClient();
        await stranger.ConnectAsync(IPEndPoint.Parse(options.Listen!));
        NetworkStream stream = stranger.GetStream();
        await stream.WriteAsync(Encoding.Latin1.GetBytes(sent));
        stranger.Client.Shutdown(SocketShutdown.Send);

        await member.UntilAsync(() => member.Problems.Any(p => p.Contains("Check that it is a member", StringComparison.Ordinal)));

        Assert.Equal(0, await stream.ReadAsync(new byte[1]).AsTask().WaitAsync(TestLimits.Hang));
        await (await GetLeaderAsync(member)).ProposeAsync("works");
    }

    [Fact]
    public async Task Request_IsAnsweredByTheOtherMember_OrFailsWithWhatIsKnown()
    {
        var received = new TaskCompletionSource();
        TcpRaftTransportOptions two = TcpMember.Options(2) with
        {
            OnRequest = async (request, stop) =>
            {
                if (request.IsEmpty)
                {
                    received.SetResult();
                    await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, stop);
                }

                return Encoding.UTF8.GetBytes($"{request.Length} bytes");
            },
        };
        TcpMember[] members = TcpMember.StartGroup(TcpMember.Options(1), two);
        await using TcpMember a = members[0],
            b = members[1];
        await a.UntilAsync(() => a.Node.Members.Voters.Count == 2);

        for (int size = 100_000; size > 1; size /= 7)
        {
            Assert.Equal($"{size} bytes", Encoding.UTF8.GetString((await a.Transport.RequestAsync(2, new byte[size])).Span));
        }

        Task<ReadOnlyMemory<byte>> lost = a.Transport.RequestAsync(2, ReadOnlyMemory<byte>.Empty);
        await received.Task.WaitAsync(TestLimits.Hang);
        await b.DisposeAsync();

        Assert.Equal(RaftErrorCode.OutcomeUnknown, (await Assert.ThrowsAsync<RaftException>(() => lost.WaitAsync(TestLimits.Hang))).Code);
        IOException unreachable = await Assert.ThrowsAsync<IOException>(() =>
            a.Transport.RequestAsync(2, new byte[1]).WaitAsync(TestLimits.Hang)
        );
        Assert.Contains(two.Listen!, unreachable.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<IOException>(() => a.Transport.RequestAsync(7, new byte[1]).WaitAsync(TestLimits.Hang));
    }

    [Fact]
    public async Task Tls_ConnectsMembersOfOneCaOnly()
    {
        using var authority = new TestCertificateAuthority("authority");
        using var stranger = new TestCertificateAuthority("authority");
        TcpRaftTransportOptions Secure(ulong id, TestCertificateAuthority issuer) =>
            TcpMember.Options(id) with
            {
                CaCertificate = issuer.Certificate,
                Certificate = issuer.Issue($"member-{id}"),
            };
        TcpRaftTransportOptions[] options = [Secure(1, authority), Secure(2, authority), Secure(3, stranger), TcpMember.Options(4)];
        TcpMember[] members = TcpMember.StartGroup(options);
        await using TcpMember a = members[0],
            b = members[1],
            c = members[2],
            d = members[3];

        // Two of four members are not a majority, so nothing can be committed, but they can still exchange requests.
        await Task.WhenAll(members.Select(m => m.UntilAsync(() => m.Node.Members.Voters.Count == 4)));
        foreach ((TcpMember from, ulong to) in ((TcpMember, ulong)[])[(a, 3), (a, 4), (c, 1), (d, 1)])
        {
            await Assert.ThrowsAsync<IOException>(() => from.Transport.RequestAsync(to, new byte[1]).WaitAsync(TestLimits.Hang));
        }

        TcpRaftTransportOptions[] trusted = [Secure(1, authority), Secure(2, authority)];
        TcpMember[] pair = TcpMember.StartGroup(trusted);
        await using TcpMember e = pair[0],
            f = pair[1];
        await (await GetLeaderAsync(pair)).ProposeAsync("encrypted");
        await f.UntilAsync(() => f.Said is ["encrypted"]);
    }

    [Theory]
    [Level(TestLevel.Fast)]
    [InlineData("Group", "", "127.0.0.1:1", null)]
    [InlineData("Listen", "g", "127.0.0.1", null)]
    [InlineData("Address", "g", "0.0.0.0:1", null)]
    [InlineData("Address", "g", "0.0.0.0:1", "here")]
    public void Options_ThatAreWrong_NameTheOption(string name, string group, string listen, string? address)
    {
        var options = new TcpRaftTransportOptions
        {
            Group = group,
            Id = 1,
            Listen = listen,
            Address = address,
        };

        Assert.Contains(
            $"{nameof(TcpRaftTransportOptions)}.{name}",
            Assert.Throws<ArgumentException>(options.Validate).Message,
            StringComparison.Ordinal
        );
    }

    private static async Task<TcpMember> GetLeaderAsync(params TcpMember[] members)
    {
        Task<TcpMember>[] elected =
        [
            .. members.Select(async m =>
            {
                await m.UntilAsync(() => m.Node.LeadingTerm != 0);
                return m;
            }),
        ];
        return await await Task.WhenAny(elected);
    }

    private sealed class ThrottledStream(PeriodicTimer pace) : MemoryStream
    {
        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            await pace.WaitForNextTickAsync(cancellationToken);
            return await base.ReadAsync(buffer[..1], cancellationToken);
        }
    }
}
