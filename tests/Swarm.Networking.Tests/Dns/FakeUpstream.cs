// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

/// <summary>An upstream DNS server whose responses are supplied by the test. Uses the same port for UDP and TCP.</summary>
internal sealed class FakeUpstream : IDisposable
{
    private readonly Socket _udp = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private Socket _tcp = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private EndPoint _client = new IPEndPoint(IPAddress.Any, 0);

    public FakeUpstream()
    {
        // The port picked for UDP may be in use for TCP, in which case try another.
        for (bool isBound = false; !isBound; )
        {
            try
            {
                _tcp.Bind(new IPEndPoint(IPAddress.Loopback, 0));
                _tcp.Listen();
                _udp.Bind(_tcp.LocalEndPoint!);
                isBound = true;
            }
            catch (SocketException)
            {
                _tcp.Dispose();
                _tcp = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            }
        }

        EndPoint = (IPEndPoint)_udp.LocalEndPoint!;
    }

    public IPEndPoint EndPoint { get; }

    /// <summary>Whether there are no unread queries.</summary>
    public bool IsQuiet => _udp.Available == 0;

    /// <summary>Creates a response with one address.</summary>
    public static byte[] Answer(
        ReadOnlySpan<byte> query,
        string address,
        DnsFlags flags = DnsFlags.None,
        DnsResponseCode code = DnsResponseCode.NoError
    )
    {
        Assert.True(DnsMessage.TryRead(query, out DnsMessage message));
        byte[] bytes = new byte[512];
        var writer = new DnsWriter(bytes, message.Id, DnsFlags.Response | DnsFlags.RecursionAvailable | flags, code);
        Assert.True(writer.TryAddQuestion(message.Question));
        Assert.True(
            address.Length == 0
                || writer.TryAddAnswer(message.Question.Name, DnsRecordType.A, 60, IPAddress.Parse(address).GetAddressBytes())
        );
        return bytes[..writer.Length];
    }

    public async Task<byte[]> ReceiveAsync()
    {
        byte[] query = new byte[4096];
        SocketReceiveFromResult received = await _udp.ReceiveFromAsync(query, _client).WaitAsync(TestLimits.Hang);
        _client = received.RemoteEndPoint;
        return query[..received.ReceivedBytes];
    }

    public async Task SendAsync(byte[] answer) => await _udp.SendToAsync(answer, _client);

    public Task<Socket> AcceptAsync() => _tcp.AcceptAsync().WaitAsync(TestLimits.Hang);

    public void Dispose()
    {
        _udp.Dispose();
        _tcp.Dispose();
    }
}
