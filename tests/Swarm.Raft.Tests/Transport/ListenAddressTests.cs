// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Swarm.Raft.Tests.Transport;

/// <summary>Tests a transport that listens on a host name, with real sockets and a fake resolver.</summary>
[Level(TestLevel.Long)]
public sealed class ListenAddressTests
{
    private readonly int _port = TestPorts.Take();
    private readonly ConcurrentQueue<string> _problems = new();
    private volatile string? _record;

    [Theory]
    [InlineData(null)]
    [InlineData("203.0.113.77")]
    [InlineData("0.0.0.0")]
    public async Task Name_MissingOrStaleAtStartup_OpensNoPortUntilItIsCorrected(string? record)
    {
        _record = record;
        await using TcpRaftTransport transport = Open();
        Assert.Contains("member.test", transport.ListenProblem, StringComparison.Ordinal);
        Assert.Equal(transport.ListenProblem, Assert.Single(_problems));
        Assert.Empty(GetListeners());

        _record = "203.0.113.77,127.0.0.1";

        await Eventually.TrueAsync(() => transport.ListenProblem is null);
        await AssertListensOnlyOnAsync(transport, "127.0.0.1");
    }

    [Fact]
    public async Task Listener_SurvivesADnsOutage_AndFollowsTheNameToANewAddress()
    {
        // macOS has only one IPv4 loopback address.
        string next = OperatingSystem.IsMacOS() ? "::1" : "127.0.0.2";
        _record = "127.0.0.1";
        await using TcpRaftTransport transport = Open();

        _record = null;
        await Eventually.TrueAsync(() => !_problems.IsEmpty);
        await AssertListensOnlyOnAsync(transport, "127.0.0.1");

        _record = next;
        await Eventually.TrueAsync(() => _problems.Any(p => p.Contains($"now listening on {next}", StringComparison.Ordinal)));
        await AssertListensOnlyOnAsync(transport, next);
        Assert.Equal(2, _problems.Count);
    }

    [Fact]
    public async Task Name_WithAPortInUse_FailsAtStartup()
    {
        _record = "127.0.0.1";
        await using TcpRaftTransport first = Open();

        Assert.Throws<IOException>(() => Open());
    }

    private TcpRaftTransport Open()
    {
        var options = new TcpRaftTransportOptions
        {
            Group = "names",
            Id = 1,
            Listen = $"member.test:{_port}",
            AllowUnauthenticated = true,
            OnProblem = _problems.Enqueue,
            Resolve = _ => _record?.Split(',').Select(IPAddress.Parse).ToArray() ?? throw new SocketException((int)SocketError.TryAgain),
        };
        var transport = new TcpRaftTransport(options, static () => RaftAddresses.Empty);
        transport.Open(static (request, _) => Task.FromResult(request));
        return transport;
    }

    private IPEndPoint[] GetListeners() =>
        [.. IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners().Where(listener => listener.Port == _port)];

    private async Task AssertListensOnlyOnAsync(TcpRaftTransport transport, string address)
    {
        var expected = new IPEndPoint(IPAddress.Parse(address), _port);
        Assert.NotNull(await transport.RequestReportAsync(expected.ToString(), new byte[1], CancellationToken.None));
        Assert.Equal(expected, Assert.Single(GetListeners()));
    }
}
