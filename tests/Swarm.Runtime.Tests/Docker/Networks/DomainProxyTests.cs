// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CA1416 // SocketTaskConnection is portable, although its package supports only Linux.
using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Internal;
using Swarm.Runtime.Process;
using Reason = Swarm.Api.Ext.EgressRefusal.Types.Reason;

namespace Swarm.Runtime.Docker.Tests.Networks;

/// <summary>Plays a hostile program on one side of the proxy, and the internet on the other. Every socket is a loopback pair.</summary>
public sealed class DomainProxyTests : IAsyncDisposable
{
    private const string Public = "45.0.0.2";
    private const string Node = "45.0.0.1";
    private const int OwnPort = 8000;
    private const string Get = "GET / HTTP/1.1\r\nHost: a.test\r\n";
    private const string Forwarded = Get + "Connection: close\r\n";
    private const string Upgrade = "Upgrade: websocket\r\nConnection: Upgrade\r\n\r\n";
    private const string Established = "HTTP/1.1 200 Connection established\r\n\r\n";

    private readonly FakeTimeProvider _time = new();
    private readonly CancellationTokenSource _stop = new(TestLimits.Hang);
    private readonly Channel<TaskConnection> _programs = Channel.CreateUnbounded<TaskConnection>();
    private readonly Channel<NetworkStream> _servers = Channel.CreateUnbounded<NetworkStream>();
    private readonly ConcurrentBag<Socket> _sockets = [];
    private readonly ConcurrentQueue<string> _queries = [];
    private readonly ConcurrentQueue<string> _dialed = [];
    private readonly SemaphoreSlim _nodeSlots = new(ProxyHost.MaxConnections);
    private readonly DomainProxy _proxy;
    private readonly Task _running;
    private Func<Task<IPAddress[]>> _resolve = Answer(Public);
    private WebProxy _upstream = new();
    private long _version;

    public DomainProxyTests()
    {
        _proxy = new DomainProxy(
            new ProxyHost(static _ => Task.FromResult<IReadOnlyList<IPNetwork>>([IPNetwork.Parse($"{Node}/32")]), _nodeSlots, _time)
            {
                GetUpstream = () => _upstream,
                ResolveAsync = name =>
                {
                    _queries.Enqueue(name);
                    return _resolve();
                },
                ConnectAsync = (endPoint, _) =>
                {
                    _dialed.Enqueue(endPoint is DnsEndPoint name ? $"{name.Host}:{name.Port}" : $"{endPoint}");
                    return Task.FromResult(ConnectToServer());
                },
                ConnectToSandboxAsync = (port, _) =>
                    Task.FromResult<TaskConnection?>(
                        port == OwnPort ? new SocketTaskConnection(new NetworkStream(ConnectToServer(), ownsSocket: true)) : null
                    ),
            }
        );
        _running = _proxy.RunAsync(stop => _programs.Reader.ReadAsync(stop).AsTask(), _stop.Token);
        _ = AllowAsync("a.test", "a.test:8443", "*.wild.test", "bücher.test", "git.test:22", "10.1.0.0/16");
    }

    [Theory]
    [InlineData("a.test:443", "a.test", Public + ":443")]
    [InlineData("A.Test.:8443", "a.test", Public + ":8443")]
    [InlineData("x.y.wild.test:80", "x.y.wild.test", Public + ":80")]
    [InlineData("xn--bcher-kva.test:443", "xn--bcher-kva.test", Public + ":443")]
    [InlineData("10.1.2.3:5432", "", "10.1.2.3:5432")]
    public async Task Connect_Allowed_ResolvesOnceAndDialsTheCheckedAddress(string target, string query, string dialed)
    {
        _resolve = () => Answer(_queries.Count == 1 ? Public : "127.0.0.1")();

        await OpenTunnelAsync(target);

        Assert.Equal((query, dialed), (string.Join(' ', _queries), Assert.Single(_dialed)));
        Assert.Empty(_proxy.GetRefusals());
    }

    [Theory]
    [InlineData("CONNECT secret.evil.test:443", Reason.NotAllowed)]
    [InlineData("CONNECT a.test:22", Reason.NotAllowed)]
    [InlineData("CONNECT git.test:443", Reason.NotAllowed)]
    [InlineData("CONNECT sub.a.test:443", Reason.NotAllowed)]
    [InlineData("CONNECT a.test.evil.test:443", Reason.NotAllowed)]
    [InlineData("CONNECT wild.test:443", Reason.NotAllowed)]
    [InlineData("CONNECT notwild.test:443", Reason.NotAllowed)]
    [InlineData("CONNECT 45.0.0.2:443", Reason.NotAllowed)]
    [InlineData("CONNECT [::1]:443", Reason.NotAllowed)]
    [InlineData("GET http://evil.test?a.test/", Reason.NotAllowed)]
    [InlineData("CONNECT [::ffff:10.1.0.1]:443", Reason.InvalidRequest)]
    [InlineData("CONNECT 012.1.0.1:443", Reason.InvalidRequest)]
    [InlineData("CONNECT 10.1.1:443", Reason.InvalidRequest)]
    [InlineData("CONNECT 0x7f000001:443", Reason.InvalidRequest)]
    [InlineData("CONNECT evil.test\0.wild.test:443", Reason.InvalidRequest)]
    [InlineData("CONNECT evil.test%00.wild.test:443", Reason.InvalidRequest)]
    [InlineData("CONNECT .wild.test:443", Reason.InvalidRequest)]
    [InlineData("CONNECT bücher.test:443", Reason.InvalidRequest)]
    [InlineData("CONNECT a.test:65979", Reason.InvalidRequest)]
    [InlineData("GET http://a.test@evil.test/", Reason.InvalidRequest)]
    [InlineData("GET http://evil.test#.wild.test/", Reason.InvalidRequest)]
    [InlineData("GET https://a.test/", Reason.InvalidRequest)]
    [InlineData("GET /", Reason.InvalidRequest)]
    [InlineData("TRACE http://a.test/", Reason.InvalidRequest)]
    public async Task Request_NotAllowed_IsRefusedBeforeAnyLookup(string request, Reason reason)
    {
        string response = await ReadToEndAsync(await SendAsync($"{request} HTTP/1.1\r\n\r\n"));

        Assert.StartsWith(reason == Reason.NotAllowed ? "HTTP/1.1 403 " : "HTTP/1.1 400 ", response, StringComparison.Ordinal);
        Assert.Equal(reason, Assert.Single(_proxy.GetRefusals()).Reason);
        Assert.Empty(_queries.Concat(_dialed));
    }

    [Fact]
    public async Task HttpsUrl_WithoutConnect_IsRefusedUnderItsHostName()
    {
        await ReadToEndAsync(await SendAsync("GET https://a.test/ HTTP/1.1\r\n\r\n"));

        Assert.Equal("a.test:443", Assert.Single(_proxy.GetRefusals().Select(static r => $"{r.Host}:{r.Port}")));
    }

    [Theory]
    [InlineData("127.0.0.1", null)]
    [InlineData("0.0.0.0", null)]
    [InlineData("169.254.169.254", null)]
    [InlineData("10.2.0.1 fd00::1 ::1 64:ff9b::a02:1", null)]
    [InlineData("::ffff:192.168.0.1", null)]
    [InlineData(Node, null)]
    [InlineData("::ffff:" + Node, null)]
    [InlineData("10.1.0.1", "10.1.0.1:443")]
    [InlineData("127.0.0.1 2600::1 " + Public, Public + ":443")]
    public async Task Name_ResolvesToANodeOrAPrivateAddress_IsRefusedUnlessItsRangeIsAllowed(string addresses, string? dialed)
    {
        _resolve = Answer(addresses.Split(' '));

        string status = await ReadAsync(await SendAsync("CONNECT a.test:443 HTTP/1.1\r\n\r\n"), 12);

        Assert.Equal(dialed is null ? "HTTP/1.1 403" : "HTTP/1.1 200", status);
        Assert.Equal(dialed, _dialed.SingleOrDefault());
        Assert.Equal(dialed is null ? Reason.PrivateAddress : null, _proxy.GetRefusals().SingleOrDefault()?.Reason);
    }

    [Theory]
    [InlineData("10.2.0.1:443", "a.test:443", 200)]
    [InlineData("10.2.0.1:443", "10.2.0.1:443", 200)]
    [InlineData("10.2.0.1:443", "a.test:80", 403)]
    [InlineData("10.2.0.1:443", "10.2.0.1:22", 403)]
    [InlineData("10.2.0.0/16:443", "10.2.9.9:443", 200)]
    [InlineData("[fd00::5]:443", "[fd00::5]:443", 200)]
    [InlineData("fd00::/64:443", "[fd00::5]:22", 403)]
    [InlineData("fd00::5:443", "[fd00::5]:443", 403)]
    public async Task Range_WithAPort_AllowsOnlyThatPort(string range, string target, int status)
    {
        _resolve = Answer("10.2.0.1");
        await AllowAsync([.. AllowedDomains.Create(["a.test", range]).Entries]);

        Assert.Equal($"HTTP/1.1 {status}", await ReadAsync(await SendAsync($"CONNECT {target} HTTP/1.1\r\n\r\n"), 12));
    }

    [Theory]
    [InlineData("a.test", false, true)]
    [InlineData("A.TEST", true, true)]
    [InlineData("evil.test", false, false)]
    [InlineData("evil.test", true, false)]
    [InlineData("x.wild.test", false, false)]
    [InlineData("", false, false)]
    public async Task Tls_ServerName_MustMatchTheTunnel(string name, bool isFragmented, bool isForwarded)
    {
        byte[] hello = await CreateHelloAsync(name);
        hello = isFragmented
            ? [.. hello[5..].Chunk(3).SelectMany(static part => (byte[])[22, 3, 1, 0, (byte)part.Length, .. part])]
            : hello;
        (NetworkStream program, NetworkStream server) = await OpenTunnelAsync("a.test:443");

        await program.WriteAsync(hello, _stop.Token);
        program.Socket.Shutdown(SocketShutdown.Send);

        Assert.Equal(isForwarded ? Encoding.Latin1.GetString(hello) : "", await ReadToEndAsync(server));
        await WriteAsync(isForwarded ? server : Stream.Null, "after the half-close");
        server.Socket.Close();
        Assert.Equal(
            isForwarded ? "after the half-close" : Encoding.Latin1.GetString(ClientHello.AccessDenied.Span),
            await ReadToEndAsync(program)
        );
        Assert.Equal(isForwarded ? null : Reason.NameMismatch, _proxy.GetRefusals().SingleOrDefault()?.Reason);
    }

    [Fact]
    public async Task Tls_TwoNamesOrCorruption_IsRejectedWithoutACrash()
    {
        byte[] name = [0, 0, 0, 6, 0, 4, 0, 0, 1, (byte)'a'];
        Assert.Equal("a", (await ParseAsync(Wrap(name))).ServerName);
        await Assert.ThrowsAsync<ProxyException>(() => ParseAsync(Wrap([.. name, .. name])));

        byte[] hello = Wrap(name);
        for (int i = 0; i < hello.Length * 256; i++)
        {
            byte[] corrupt = [.. hello];
            corrupt[i / 256] = (byte)i;
            Assert.True(await Record.ExceptionAsync(() => ParseAsync(corrupt)) is null or ProxyException or EndOfStreamException);
        }

        static byte[] Wrap(byte[] extensions)
        {
            byte[] body = [.. new byte[34 + 1 + 2 + 1], 0, (byte)extensions.Length, .. extensions];
            return [22, 3, 1, 0, (byte)(body.Length + 4), 1, 0, 0, (byte)body.Length, .. body];
        }

        static Task<ClientHello> ParseAsync(byte[] bytes) => ClientHello.ReadAsync(new ProxyReader(new MemoryStream(bytes)), default);
    }

    [Theory]
    [InlineData("Proxy-Authorization: x\r\nConnection: keep-alive\r\n\r\n", "\r\n")]
    [InlineData("Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n", "\r\n")]
    [InlineData("Content-Length: 2\r\n\r\nab", "Content-Length: 2\r\n\r\nab")]
    [InlineData(
        "Transfer-Encoding: chunked\r\n\r\n02;x\r\nab\r\n0\r\nHost: b\r\n\r\n",
        "Transfer-Encoding: chunked\r\n\r\n2\r\nab\r\n0\r\n\r\n"
    )]
    public async Task Http_SecondRequest_NeverReachesTheServer(string rest, string expected)
    {
        foreach (string start in (string[])["GET http://a.test HTTP/1.1\r\n", $"CONNECT a.test:80 HTTP/1.1\r\n\r\n{Get}"])
        {
            NetworkStream program = await SendAsync($"{start}{rest}GET / HTTP/1.1\r\nHost: evil.test\r\n\r\n");
            program.Socket.Shutdown(SocketShutdown.Send);
            NetworkStream server = await _servers.Reader.ReadAsync(_stop.Token);

            Assert.Equal(Forwarded + expected, await ReadToEndAsync(server));
            await WriteAsync(server, "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nConnection: keep-alive\r\n\r\nbody");
            server.Socket.Close();
            Assert.EndsWith(
                "Continue\r\n\r\nHTTP/1.1 200 OK\r\nConnection: close\r\n\r\nbody",
                await ReadToEndAsync(program),
                StringComparison.Ordinal
            );
        }
    }

    [Theory]
    [InlineData("GET / HTTP/1.1\r\nHost: evil.test\r\n", Reason.NameMismatch)]
    [InlineData(Get + "Host: evil.test\r\n", Reason.InvalidRequest)]
    [InlineData(Get + "Host : evil.test\r\n", Reason.InvalidRequest)]
    [InlineData(Get + "A: b\rHost: evil.test\r\n", Reason.InvalidRequest)]
    [InlineData(Get + "Content-Length: 1\r\nContent-Length: 99\r\n", Reason.InvalidRequest)]
    [InlineData(Get + "Content-Length: 99\r\nTransfer-Encoding: chunked\r\n", Reason.InvalidRequest)]
    [InlineData(Get + "Transfer-Encoding: xchunked\r\n", Reason.InvalidRequest)]
    [InlineData("GET http://evil.test/ HTTP/1.1\r\nHost: a.test\r\n", Reason.InvalidRequest)]
    [InlineData("CONNECT evil.test:443 HTTP/1.1\r\n", Reason.InvalidRequest)]
    [InlineData("PRI * HTTP/2.0\r\n", Reason.InvalidRequest)]
    [InlineData("SSH-2.0-x\r\n", Reason.InvalidRequest)]
    public async Task Tunnel_AsksForAnotherHostOrIsAmbiguous_SendsNothing(string head, Reason reason)
    {
        (NetworkStream program, NetworkStream server) = await OpenTunnelAsync("a.test:8443");

        await WriteAsync(program, head + "\r\n");

        Assert.StartsWith("HTTP/1.1 40", await ReadToEndAsync(program), StringComparison.Ordinal);
        Assert.Equal("", await ReadToEndAsync(server));
        Assert.Equal(reason, Assert.Single(_proxy.GetRefusals()).Reason);
    }

    [Theory]
    [InlineData("CONNECT a.test:80 HTTP/1.1\r\n\r\nGET /", 101, "frame")]
    [InlineData("CONNECT a.test:80 HTTP/1.1\r\n\r\nGET /", 200, "")]
    [InlineData("GET http://a.test/", 101, "frame")]
    [InlineData("GET http://a.test/", 200, "")]
    [InlineData("GET ws://a.test/", 101, "frame")]
    public async Task WebSocket_CarriesDataOnlyOnceTheServerAgrees(string start, int status, string expected)
    {
        NetworkStream program = await SendAsync($"{start} HTTP/1.1\r\nHost: a.test\r\n{Upgrade}frame");
        program.Socket.Shutdown(SocketShutdown.Send);
        NetworkStream server = await _servers.Reader.ReadAsync(_stop.Token);

        await WriteAsync(server, $"HTTP/1.1 {status} OK\r\n\r\n");

        Assert.Equal(Get + Upgrade + expected, await ReadToEndAsync(server));
    }

    [Fact]
    public async Task WebSocket_BehindAnUpstreamProxy_GetsATunnel()
    {
        _upstream = new WebProxy("http://corp.test:3128");
        NetworkStream program = await SendAsync($"GET http://a.test/ HTTP/1.1\r\n{Upgrade}frame");
        program.Socket.Shutdown(SocketShutdown.Send);
        NetworkStream upstream = await _servers.Reader.ReadAsync(_stop.Token);

        await WriteAsync(upstream, Established + "HTTP/1.1 101 OK\r\n\r\n");

        Assert.Equal($"CONNECT a.test:80 HTTP/1.1\r\nHost: a.test:80\r\n\r\n{Get}{Upgrade}frame", await ReadToEndAsync(upstream));
    }

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("[::]")]
    [InlineData("127.0.0.1")]
    [InlineData("[::1]")]
    [InlineData("localhost")]
    [InlineData("app.localhost")]
    public async Task LocalAddress_LeadsToTheSandboxsOwnServer_AndIsRefusedWithoutOne(string host)
    {
        NetworkStream program = await SendAsync($"GET http://{host}:{OwnPort}/ HTTP/1.1\r\n\r\n");
        NetworkStream server = await _servers.Reader.ReadAsync(_stop.Token);
        await WriteAsync(server, "HTTP/1.1 200 OK\r\n\r\npage");
        server.Socket.Shutdown(SocketShutdown.Send);

        Assert.EndsWith("page", await ReadToEndAsync(program), StringComparison.Ordinal);
        Assert.Equal("HTTP/1.1 403", await ReadAsync(await SendAsync($"GET http://{host}:{OwnPort + 1}/ HTTP/1.1\r\n\r\n"), 12));
        Assert.Empty(_queries.Concat(_dialed));
    }

    [Fact]
    public async Task LocalAddress_ThatIsListed_StillMeansTheNode()
    {
        await AllowAsync("127.0.0.1");

        await OpenTunnelAsync($"127.0.0.1:{OwnPort}");

        Assert.Equal($"127.0.0.1:{OwnPort}", Assert.Single(_dialed));
    }

    [Theory]
    [InlineData("A=1", "A=2", "=true")]
    [InlineData("A=1", "JAVA_TOOL_OPTIONS=-Da=image", "=true -Da=image")]
    [InlineData("JAVA_TOOL_OPTIONS=-Da=spec", "JAVA_TOOL_OPTIONS=-Da=image", "=true -Da=spec")]
    public void Variables_KeepTheSpecsValues_AndOtherJavaOptions(string spec, string image, string ending)
    {
        Dictionary<string, string> variables = ProxyVariables
            .AddTo([spec, "NO_PROXY=mine"], [image], "box")
            .Select(static variable => variable.Split('=', 2))
            .ToDictionary(static parts => parts[0], static parts => parts[1]);

        Assert.Equal(("mine", variables["https_proxy"]), (variables["NO_PROXY"], variables["YARN_HTTPS_PROXY"]));
        Assert.Contains("0.0.0.0", variables["no_proxy"].Split(','));
        Assert.Contains("-Dhttps.proxyHost=", variables["JAVA_TOOL_OPTIONS"], StringComparison.Ordinal);
        Assert.EndsWith(ending, variables["JAVA_TOOL_OPTIONS"], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Upstream_GetsTheCredentials_ButTheProgramNever()
    {
        const string authorization = "Proxy-Authorization: Basic dXNlcjpwYXNz\r\n";
        _upstream = new WebProxy("http://corp.test:3128", false, ["wild"], new NetworkCredential("user", "pass"));
        _resolve = Answer();
        foreach (string target in (string[])["CONNECT a.test:443", "GET http://a.test/"])
        {
            NetworkStream program = await SendAsync($"{target} HTTP/1.1\r\n\r\n");
            NetworkStream upstream = await _servers.Reader.ReadAsync(_stop.Token);
            HttpHead request = await HttpHead.ReadAsync(new ProxyReader(upstream), _stop.Token);
            await WriteAsync(upstream, $"HTTP/1.1 503 dXNlcjpwYXNz\r\n{authorization}\r\n{authorization}");

            Assert.Equal(($"{target} HTTP/1.1", "Basic dXNlcjpwYXNz"), (request.StartLine, request.Find("Proxy-Authorization")));
            Assert.DoesNotContain("dXNl", await ReadToEndAsync(program), StringComparison.Ordinal);
        }

        // The upstream proxy might pick either address.
        _resolve = Answer(Public, "10.2.0.1");
        Assert.Equal("HTTP/1.1 403", await ReadAsync(await SendAsync("CONNECT a.test:443 HTTP/1.1\r\n\r\n"), 12));
        await OpenTunnelAsync("x.wild.test:443");
        Assert.Equal(["corp.test:3128", "corp.test:3128", Public + ":443"], _dialed);
    }

    [Theory]
    [InlineData("CONNECT evil.test:443", 443)]
    [InlineData("GET http://evil.test/", 80)]
    public async Task Upstream_NameThatOnlyTheStarAllows_GetsTheCheckedAddress(string request, int port)
    {
        _upstream = new WebProxy("http://corp.test:3128");
        await AllowAsync("*");

        await SendAsync($"{request} HTTP/1.1\r\n\r\n");

        var upstream = new ProxyReader(await _servers.Reader.ReadAsync(_stop.Token));
        Assert.Equal($"CONNECT {Public}:{port} HTTP/1.1", await upstream.ReadLineAsync(_stop.Token));
        _resolve = Answer();
        Assert.Equal("HTTP/1.1 502", await ReadAsync(await SendAsync($"{request} HTTP/1.1\r\n\r\n"), 12));
        Assert.Single(_dialed);
    }

    [Fact]
    public async Task NewList_CutsOnlyWhatItForbids_AndAnOlderOneIsIgnored()
    {
        (NetworkStream keptProgram, NetworkStream keptServer) = await OpenTunnelAsync("git.test:22");
        await OpenTunnelAsync("a.test:443");
        await OpenTunnelAsync("10.1.0.1:1");
        _resolve = Answer("10.1.0.1");
        await OpenTunnelAsync("git.test:22");
        Assert.Equal(ProxyHost.MaxConnections - 4, _nodeSlots.CurrentCount);

        await AllowAsync("git.test:22");

        Assert.Equal(ProxyHost.MaxConnections - 1, _nodeSlots.CurrentCount);
        await WriteAsync(keptServer, "SSH");
        Assert.Equal("SSH", await ReadAsync(keptProgram, 3));
        await _proxy.EnforceAsync(AllowedDomains.Create(["10.1.0.1"]), _version - 1);
        Assert.Equal("HTTP/1.1 403", await ReadAsync(await SendAsync("CONNECT 10.1.0.1:1 HTTP/1.1\r\n\r\n"), 12));
    }

    [Fact]
    public async Task SlowNameServer_BlocksFewThreads_AndItsLateAnswerIsNotUsed()
    {
        var answer = new TaskCompletionSource<IPAddress[]>();
        _resolve = () => answer.Task;
        NetworkStream[] programs = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => SendAsync("CONNECT a.test:443 HTTP/1.1\r\n\r\n"))
        );
        await Eventually.TrueAsync(() => _queries.Count >= 4);

        await AllowAsync();
        await Task.WhenAll(programs.Select(ReadToEndAsync));
        answer.SetResult([IPAddress.Parse(Public)]);

        Assert.Equal(4, _queries.Count);
        Assert.Empty(_dialed);
    }

    [Fact]
    public async Task SilentPeers_TimeOut()
    {
        (NetworkStream stalled, _) = await OpenTunnelAsync("a.test:443");
        (NetworkStream gone, NetworkStream server) = await OpenTunnelAsync("git.test:22");
        gone.Socket.Shutdown(SocketShutdown.Send);
        await ReadToEndAsync(server);

        await Eventually.TrueAsync(() =>
        {
            _time.Advance(ProxyConnection.HalfClosedTimeout);
            return _nodeSlots.CurrentCount == ProxyHost.MaxConnections;
        });

        Assert.StartsWith("HTTP/1.1 504", await ReadToEndAsync(stalled), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connections_Headers_AndRefusals_AreBounded()
    {
        _ = new DomainProxy(_proxy.Host).RunAsync(
            _ => Task.FromResult<TaskConnection>(new SocketTaskConnection(new NetworkStream(CreatePair().Near))),
            _stop.Token
        );
        Assert.Equal(DomainProxy.MaxConnections, _sockets.Count / 2);

        foreach (string endless in (string[])[new('a', 40_000), Get + string.Concat(Enumerable.Repeat("a: b\r\n", 300))])
        {
            Assert.Equal("HTTP/1.1 400", await ReadAsync(await SendAsync(endless), 12));
        }

        for (int i = 0; i < 200; i++)
        {
            _proxy.Record(new Destination($"n{i / 2}", 1, null), Reason.NotAllowed);
        }

        Assert.Equal(
            Enumerable.Range(36, 64).Select(static i => ($"n{i}", 2L)),
            _proxy.GetRefusals().Select(static r => (r.Host, r.Count))
        );

        while (await _nodeSlots.WaitAsync(0, _stop.Token)) { }
        Assert.Equal("HTTP/1.1 503", await ReadAsync(await SendAsync("CONNECT a.test:443 HTTP/1.1\r\n\r\n"), 12));
    }

    [Fact]
    public async Task ConnectionFlood_WaitsForTheNextSecond()
    {
        for (int i = 0; i <= DomainProxy.MaxConnectionsPerSecond; i++)
        {
            (await SendAsync("CONNECT evil.test:443 HTTP/1.1\r\n\r\n")).Socket.Close();
        }

        await Eventually.TrueAsync(() => _proxy.GetRefusals() is [{ Count: >= DomainProxy.MaxConnectionsPerSecond }]);
        Assert.Equal(1, _programs.Reader.Count);
        await Eventually.TrueAsync(() =>
        {
            _time.Advance(TimeSpan.FromSeconds(1));
            return _programs.Reader.Count == 0;
        });
    }

    [Theory]
    [InlineData("")]
    [InlineData("https://a.test")]
    [InlineData("a.test/path")]
    [InlineData("a.test,b.test")]
    [InlineData("a.test:0")]
    [InlineData("a.test:")]
    [InlineData("*a.test")]
    [InlineData("a.*.test")]
    [InlineData("10.1")]
    [InlineData("10.1:80")]
    [InlineData("10.0.0.1:0")]
    [InlineData("10.0.0.1:")]
    [InlineData("10.0.0.1:65536")]
    [InlineData("10.0.0.1:80/32")]
    [InlineData("10.0.0.1/8:80")]
    [InlineData("[::1]")]
    [InlineData("[::1]:")]
    public void List_InvalidEntry_IsRejected(string entry) =>
        Assert.Equal(SwarmErrorCode.InvalidArgument, Assert.Throws<SwarmException>(() => AllowedDomains.Create([entry])).Code);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _running);
        _sockets.ToList().ForEach(static socket => socket.Dispose());
        _stop.Dispose();
    }

    private static Func<Task<IPAddress[]>> Answer(params string[] addresses) =>
        () => Task.FromResult(Array.ConvertAll(addresses, IPAddress.Parse));

    private static async Task<byte[]> CreateHelloAsync(string name)
    {
        using var sent = new MemoryStream();
        await using var tls = new SslStream(sent, leaveInnerStreamOpen: true);
        await Assert.ThrowsAnyAsync<IOException>(() => tls.AuthenticateAsClientAsync(name));
        return sent.ToArray();
    }

    private Task AllowAsync(params string[] entries) =>
        _proxy.EnforceAsync(AllowedDomains.Create(entries), ++_version).WaitAsync(_stop.Token);

    private (Socket Near, Socket Far) CreatePair()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var near = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        near.Connect(listener.LocalEndpoint);
        Socket far = listener.AcceptSocket();
        _sockets.Add(near);
        _sockets.Add(far);
        return (near, far);
    }

    private Socket ConnectToServer()
    {
        (Socket near, Socket far) = CreatePair();
        _servers.Writer.TryWrite(new NetworkStream(far));
        return near;
    }

    private async Task<NetworkStream> SendAsync(string text)
    {
        (Socket near, Socket far) = CreatePair();
        _programs.Writer.TryWrite(new SocketTaskConnection(new NetworkStream(near, ownsSocket: true)));
        var program = new NetworkStream(far);
        await WriteAsync(program, text);
        return program;
    }

    private async Task<(NetworkStream Program, NetworkStream Server)> OpenTunnelAsync(string target)
    {
        NetworkStream program = await SendAsync($"CONNECT {target} HTTP/1.1\r\n\r\n");
        Assert.Equal(Established, await ReadAsync(program, Established.Length));
        return (program, await _servers.Reader.ReadAsync(_stop.Token));
    }

    private ValueTask WriteAsync(Stream stream, string text) => stream.WriteAsync(Encoding.Latin1.GetBytes(text), _stop.Token);

    private async Task<string> ReadAsync(Stream stream, int length)
    {
        byte[] bytes = new byte[length];
        await stream.ReadExactlyAsync(bytes, _stop.Token);
        return Encoding.Latin1.GetString(bytes);
    }

    private async Task<string> ReadToEndAsync(Stream stream)
    {
        using var bytes = new MemoryStream();
        try
        {
            await stream.CopyToAsync(bytes, _stop.Token);
        }
        catch (IOException)
        {
            // A connection that is cut may be reset.
        }

        return Encoding.Latin1.GetString(bytes.ToArray());
    }
}
