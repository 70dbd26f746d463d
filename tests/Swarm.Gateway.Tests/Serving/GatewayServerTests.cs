// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Net.WebSockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Gateway.Tests.Support;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests.Serving;

/// <summary>Sends requests through the <c>AddSwarmGateway</c> gateway.</summary>
public sealed class GatewayServerTests : IAsyncDisposable
{
    private const string Host = "shop.example";
    private const string Url = "https://shop.example/";

    private readonly HttpsGateway _gateway = new();

    public ValueTask DisposeAsync() => _gateway.DisposeAsync();

    [Fact]
    public async Task Request_WithForgedHeaders_ReachesTheTaskWithTheRealClient()
    {
        string[] names = ["Host", "Forwarded", "X-Forwarded-For", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Real-IP"];
        await StartAsync(
            await _gateway.AddServerAsync(http => http.Response.WriteAsync(string.Join(' ', names.Select(n => http.Request.Headers[n]))))
        );
        Array.ForEach(names[1..], name => _gateway.Http.DefaultRequestHeaders.Add(name, "forged"));

        using HttpResponseMessage response = await _gateway.Http.GetAsync(Url);

        Assert.Equal(HttpVersion.Version20, response.Version);
        Assert.Equal(
            "shop.example proto=https;host=\"shop.example\";for=127.0.0.1 127.0.0.1 https shop.example 127.0.0.1",
            await response.Content.ReadAsStringAsync()
        );
    }

    [Fact]
    public async Task Http_HostWithACertificate_IsRedirected_ExceptForChallenges()
    {
        const string Challenge = ".well-known/acme-challenge/";
        SwarmEndpoint task = await _gateway.AddServerAsync(static http => http.Response.WriteAsync("task"));
        _gateway.Cluster.Put("plain", [(GatewayLabels.Host, "plain.example")], task);
        _gateway.SendHost("plain.example", HostStatus.Types.Source.None, hasCertificate: false);
        await StartAsync(task);
        Assert.Equal("task", await _gateway.Http.GetStringAsync("http://plain.example/" + Challenge + "token"));
        await Eventually.TrueAsync("the redirect", async () =>
            (await _gateway.Http.GetAsync("http://shop.example/")).Headers.Location is not null
        );

        using HttpResponseMessage usual = await _gateway.Http.PostAsync("http://shop.example/a%20b?c=d", null);
        using HttpResponseMessage other = await _gateway.Http.GetAsync($"http://shop.example:{_gateway.HttpPort}/{Challenge}%3Cb%3E");

        Assert.Equal((HttpStatusCode.PermanentRedirect, Url + "a%20b?c=d"), (usual.StatusCode, usual.Headers.Location!.OriginalString));
        Assert.Equal(_gateway.HttpsPort, other.Headers.Location!.Port);
        Assert.Equal("to-ken.account", await _gateway.Http.GetStringAsync("http://shop.example/" + Challenge + "to-ken"));
        await Assert.ThrowsAsync<HttpRequestException>(() => _gateway.Http.GetAsync("https://plain.example/"));
    }

    [Fact]
    public async Task Http_HostWithoutItsCertificate_IsNotForwarded_UnlessItIsPrivateOrOptedOut()
    {
        SwarmEndpoint task = await _gateway.AddServerAsync(static http => http.Response.WriteAsync("task"));
        _gateway.Cluster.Put("names", [(GatewayLabels.Host, "shop.com,new.com,*.any.com,ordered.internal,shop.internal,192.0.2.1")], task);
        _gateway.Cluster.Put("own", [(GatewayLabels.Host, "own.internal"), (GatewayLabels.Certificate, "missing")], task);
        _gateway.Cluster.Put("plain", [(GatewayLabels.Host, "plain.com"), (GatewayLabels.Certificate, "none")], task);
        _gateway.Cluster.Put("path", [(GatewayLabels.Path, "/path")], task);
        _gateway.SendHost("ordered.internal", hasCertificate: false, isOrdered: true);
        _gateway.SendHost("shop.com", hasCertificate: false);
        await _gateway.StartAsync();

        foreach (string host in (string[])["shop.com", "SHOP.com.", "new.com", "a.any.com", "ordered.internal", "own.internal"])
        {
            using HttpResponseMessage response = await _gateway.Http.GetAsync($"http://{host}/");
            Assert.Equal(HttpStatusCode.ServiceUnavailable, response.StatusCode);
            Assert.Contains(GatewayLabels.Certificate, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }

        foreach (string address in (string[])["shop.internal", "192.0.2.1", "plain.com", "other.com/path"])
        {
            Assert.Equal("task", await _gateway.Http.GetStringAsync($"http://{address}"));
        }

        Assert.Equal("token.account", await _gateway.Http.GetStringAsync("http://shop.com/.well-known/acme-challenge/token"));
        _gateway.SendHost("shop.com");
        await Eventually.TrueAsync("the redirect", async () =>
            await _gateway.GetStatusAsync("http://shop.com/") == HttpStatusCode.PermanentRedirect
        );
        Assert.Equal("task", await _gateway.Http.GetStringAsync("https://shop.com/"));
    }

    [Fact]
    public async Task Wildcard_WithACertificate_ProtectsTheNamesBelowIt()
    {
        SwarmEndpoint task = await _gateway.AddServerAsync(static http => http.Response.WriteAsync("task"));
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, "*.shop.example")], task);
        _gateway.SendHost("new.shop.example", hasCertificate: false);
        _gateway.SendHost("plain.shop.example", HostStatus.Types.Source.None, hasCertificate: false);
        _gateway.SendHost("*.shop.example", HostStatus.Types.Source.Own);
        await _gateway.StartAsync();
        await Eventually.TrueAsync("the redirect", async () =>
            (await _gateway.Http.GetAsync("http://any.shop.example/")).Headers.Location is not null
        );

        using HttpResponseMessage deeper = await _gateway.Http.GetAsync("http://a.b.shop.example/");

        Assert.Equal("https://a.b.shop.example/", deeper.Headers.Location?.OriginalString);
        Assert.Equal("task", await _gateway.Http.GetStringAsync("https://new.shop.example/"));
        Assert.Equal("token.account", await _gateway.Http.GetStringAsync("http://new.shop.example/.well-known/acme-challenge/token"));
        Assert.Equal("task", await _gateway.Http.GetStringAsync("http://plain.shop.example/"));
    }

    [Theory]
    [InlineData("xn--bcher-kva.example")]
    [InlineData("b\u00fccher.example")]
    public async Task Request_InternationalName_IsRedirectedAndServed(string label)
    {
        const string Name = "xn--bcher-kva.example";
        _gateway.Cluster.Put(
            "shop",
            [(GatewayLabels.Host, label)],
            await _gateway.AddServerAsync(static http => http.Response.WriteAsync("task"))
        );
        _gateway.SendHost(Name);
        await _gateway.StartAsync();

        Assert.Equal("task", await _gateway.Http.GetStringAsync($"https://{Name}/"));
        Assert.Equal($"https://{Name}/", (await _gateway.Http.GetAsync($"http://{Name}/")).Headers.Location?.OriginalString);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task WebSocket_CertificateIsRenewedAndManagerIsLost_StaysOpen(int version)
    {
        await StartAsync(await _gateway.AddServerAsync(EchoWebSocketAsync));
        using var socket = new ClientWebSocket();
        socket.Options.HttpVersion = new Version(version, 2 - version);
        socket.Options.HttpVersionPolicy = HttpVersionPolicy.RequestVersionExact;
        await socket.ConnectAsync(new Uri("wss://shop.example/"), _gateway.Http, default);

        string renewed = _gateway.SendHost(Host);
        _gateway.LoseManager();
        await Eventually.TrueAsync("new connections get the new certificate", async () =>
        {
            using HttpClient client = _gateway.CreateClient();
            await client.GetStringAsync(Url);
            return _gateway.LastCertificate == renewed;
        });

        byte[] received = new byte[1];
        await socket.SendAsync(new byte[] { 42 }, WebSocketMessageType.Binary, true, default(CancellationToken));
        await socket.ReceiveAsync(received, default).WaitAsync(TestLimits.Hang);
        Assert.Equal(42, received[0]);
    }

    [Fact]
    public async Task Grpc_StreamInBothDirections_HasItsMessagesAndItsStatus()
    {
        await StartAsync(await _gateway.AddServerAsync(EchoGrpcAsync, HttpProtocols.Http2), (GatewayLabels.Protocol, "h2c"));
        using var channel = GrpcChannel.ForAddress(Url, new GrpcChannelOptions { HttpClient = _gateway.Http });
        var method = new Method<string, string>(
            MethodType.DuplexStreaming,
            "Shop",
            "Echo",
            Marshallers.StringMarshaller,
            Marshallers.StringMarshaller
        );
        using AsyncDuplexStreamingCall<string, string> call = channel.CreateCallInvoker().AsyncDuplexStreamingCall(method, null, default);

        foreach (string text in new[] { "first", "second" })
        {
            await call.RequestStream.WriteAsync(text);
            Assert.True(await call.ResponseStream.MoveNext().WaitAsync(TestLimits.Hang));
            Assert.Equal(text, call.ResponseStream.Current);
        }

        await call.RequestStream.CompleteAsync();
        Assert.Equal(StatusCode.NotFound, (await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext())).StatusCode);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public async Task Request_NoTaskAcceptsIt_GetsThePage(int deadTasks)
    {
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)], [.. Enumerable.Range(0, deadTasks).Select(static _ => Dead())]);
        _gateway.SendHost(Host);
        await _gateway.StartAsync();

        using HttpResponseMessage response = await _gateway.Http.GetAsync(Url);

        Assert.Equal(
            (HttpStatusCode.ServiceUnavailable, "text/html"),
            (response.StatusCode, response.Content.Headers.ContentType!.MediaType)
        );
        Assert.Contains("temporarily unavailable", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Request_BeforeTheCertificatesAndTheRoutes_DoesNotWait()
    {
        var routes = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _gateway.Cluster.Ready = routes.Task;
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)], await _gateway.AddServerAsync(EchoBodyAsync));
        await _gateway.ListenAsync();
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await _gateway.GetStatusAsync("http://shop.example/"));
        await Assert.ThrowsAsync<HttpRequestException>(() => _gateway.GetStatusAsync(Url));

        _gateway.SendHost(Host);
        await Eventually.TrueAsync("the redirect", async () =>
            await _gateway.GetStatusAsync("http://shop.example/") == HttpStatusCode.PermanentRedirect
        );
        Assert.Equal(HttpStatusCode.ServiceUnavailable, await _gateway.GetStatusAsync(Url));
        Assert.Equal("token.account", await _gateway.Http.GetStringAsync("http://shop.example/.well-known/acme-challenge/token"));

        routes.SetResult();
        await Eventually.TrueAsync("the task responds", async () => await _gateway.GetStatusAsync(Url) == HttpStatusCode.OK);
    }

    [Fact]
    public async Task Request_MostTasksAcceptNoConnection_ReachesAnotherTaskWithItsBody()
    {
        _gateway.Cluster.Put(
            "shop",
            [(GatewayLabels.Host, Host)],
            [.. Enumerable.Range(0, 20).Select(_ => Dead()), await _gateway.AddServerAsync(EchoBodyAsync)]
        );
        _gateway.SendHost(Host);
        await _gateway.StartAsync();

        for (int i = 0; i < 10; i++)
        {
            Assert.Equal("order", await PostAsync("order"));
        }
    }

    [Fact]
    public async Task Request_ServiceAtZero_IsReported_AndWaitsUntilTheTaskListens()
    {
        SwarmEndpoint task = Dead();
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)]);
        _gateway.SendHost(Host);
        Task reported = WatchClients();
        Assert.Null(await MeasureAsync());
        await _gateway.StartAsync();

        Task<string> response = PostAsync("order");
        await reported;
        Assert.Equal(
            new ServiceTraffic
            {
                OpenConnections = 1,
                WasUsed = true,
                IsClientWaiting = true,
            },
            await MeasureAsync()
        );
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)], task);
        await Eventually.TrueAsync("the request has found the task", async () => (await MeasureAsync())?.IsClientWaiting == false);
        await _gateway.AddServerAsync(EchoBodyAsync, port: task.Port);

        Assert.Equal("order", await response);
        await Eventually.TrueAsync("the service is idle", async () => new ServiceTraffic().Equals(await MeasureAsync()));
    }

    [Theory]
    [InlineData(false, 1UL)]
    [InlineData(true, 0UL)]
    public async Task Request_InProgress_CountsOnlyIfNoBalancerCountsIt(bool isBalanced, ulong open)
    {
        var arrived = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var measured = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _gateway.Cluster.IsBalanced = isBalanced;
        await StartAsync(
            await _gateway.AddServerAsync(async http =>
            {
                arrived.SetResult();
                await measured.Task;
                await EchoBodyAsync(http);
            })
        );

        Task<string> response = PostAsync("order");
        await arrived.Task.WaitAsync(TestLimits.Hang);
        ServiceTraffic? traffic = await MeasureAsync();
        measured.SetResult();

        Assert.Equal("order", await response);
        Assert.Equal(
            new ServiceTraffic
            {
                OpenConnections = open,
                WasUsed = true,
                BusyTaskIds = { "task-2" },
            },
            traffic
        );
    }

    [Fact]
    public async Task Request_ServiceIsClosedForItsStop_WaitsAlthoughATaskRuns()
    {
        await StartAsync(await _gateway.AddServerAsync(EchoBodyAsync));
        Task reported = WatchClients();
        await MeasureAsync(isClosed: true);

        Task<string> response = PostAsync("order");
        await reported;
        Assert.True((await MeasureAsync(isClosed: true))!.IsClientWaiting);
        Assert.False(response.IsCompleted);
        await MeasureAsync();

        Assert.Equal("order", await response);
    }

    [Theory]
    [InlineData(true, 0)]
    [InlineData(false, 1)]
    public async Task Start_WithoutAManager_WarnsOnlyInACluster(bool isIdle, int warnings)
    {
        Action end = isIdle ? _gateway.LeaveCluster : _gateway.LoseManager;
        end();

        await _gateway.ListenAsync();

        Assert.Equal(warnings, _gateway.Log.Warnings.Length);
    }

    [Theory]
    [InlineData("--gateway-http")]
    [InlineData("--gateway-https")]
    public async Task Start_PortIsInUse_NamesTheOption(string option)
    {
        using var other = new TcpListener(IPAddress.Loopback, option == "--gateway-http" ? _gateway.HttpPort : _gateway.HttpsPort);
        other.Start();

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(_gateway.StartAsync);

        Assert.Contains(
            $"Stop the process that is using the port, or set another address with {option} ",
            error.Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Start_BeforeTheNodeStarts_HasBothPorts()
    {
        await _gateway.BeginStartAsync();

        foreach (int port in new[] { _gateway.HttpPort, _gateway.HttpsPort })
        {
            using var published = new TcpListener(IPAddress.Loopback, port);
            Assert.Throws<SocketException>(() => published.Start());
        }

        Assert.Equal(HttpStatusCode.ServiceUnavailable, await _gateway.GetStatusAsync("http://shop.example/"));
    }

    [Theory]
    [InlineData("http://shop.example/", false)]
    [InlineData(Url, true)]
    public async Task Request_TaskIsTheGatewayItself_EndsAndIsReportedOnce(string url, bool hasCertificate)
    {
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)], new SwarmEndpoint("self", "127.0.0.1", _gateway.HttpPort));
        _gateway.SendHost(Host, hasCertificate: hasCertificate);
        await _gateway.StartAsync();

        Assert.Equal(HttpStatusCode.LoopDetected, await _gateway.GetStatusAsync(url));
        Assert.Equal(HttpStatusCode.LoopDetected, await _gateway.GetStatusAsync(url));

        Assert.Contains("service shop are looping back to a gateway", Assert.Single(_gateway.Log.Warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("swarm-gateway", Host, HttpStatusCode.LoopDetected)]
    [InlineData("swarm-gateway", "other.example", HttpStatusCode.PermanentRedirect)]
    [InlineData("other-proxy", Host, HttpStatusCode.PermanentRedirect)]
    public async Task Http_WithTheHeadersOfAProxy_NeverReachesATaskThatNeedsHttps(
        string proxy,
        string forwardedHost,
        HttpStatusCode expected
    )
    {
        await StartAsync(await _gateway.AddServerAsync(static http => http.Response.WriteAsync("task")));
        _gateway.Http.DefaultRequestHeaders.Add("CDN-Loop", proxy);
        _gateway.Http.DefaultRequestHeaders.Add("X-Forwarded-Host", forwardedHost);

        Assert.Equal(expected, await _gateway.GetStatusAsync("http://shop.example/"));
    }

    [Fact]
    public async Task Request_FromATaskThatCopiesHeaders_IsNoLoop()
    {
        await StartAsync(
            await _gateway.AddServerAsync(static http => http.Response.WriteAsync(http.Request.Headers["CDN-Loop"].ToString()))
        );
        _gateway.Http.DefaultRequestHeaders.Add("CDN-Loop", "swarm-gateway");

        Assert.Equal("swarm-gateway, swarm-gateway", await _gateway.Http.GetStringAsync(Url));
    }

    [Fact]
    public async Task Request_NameWithADotAtTheEnd_IsRedirected()
    {
        await StartAsync(await _gateway.AddServerAsync(static http => http.Response.WriteAsync("task")));
        _gateway.Http.DefaultRequestHeaders.Host = "SHOP.example.";

        Assert.Equal(HttpStatusCode.PermanentRedirect, await _gateway.GetStatusAsync("http://shop.example/"));
    }

    [Fact]
    public async Task Request_NameWithADotAtTheEnd_FindsItsRoute()
    {
        _gateway.Cluster.Put(
            "shop",
            [(GatewayLabels.Host, Host)],
            await _gateway.AddServerAsync(static http => http.Response.WriteAsync("task"))
        );
        _gateway.SendHost(Host, HostStatus.Types.Source.None, hasCertificate: false);
        await _gateway.StartAsync();
        _gateway.Http.DefaultRequestHeaders.Host = "SHOP.example.";

        Assert.Equal("task", await _gateway.Http.GetStringAsync("http://shop.example/"));
    }

    [Fact]
    public async Task Request_WithOtherFormsOfForgedHeaders_LosesThem()
    {
        string[] names = ["X_Forwarded_For", "X_Real_IP", "X-Forwarded-Server", "x-forwarded-ssl", "X_Other"];
        await StartAsync(
            await _gateway.AddServerAsync(http => http.Response.WriteAsync(string.Join(' ', names.Where(http.Request.Headers.ContainsKey))))
        );
        Array.ForEach(names, name => _gateway.Http.DefaultRequestHeaders.Add(name, "forged"));

        Assert.Equal("X_Other", await _gateway.Http.GetStringAsync(Url));
    }

    [Theory]
    [InlineData("shop.example.")]
    [InlineData("SHOP.Example")]
    public async Task Handshake_OtherSpellingOfTheName_GetsItsCertificate(string name)
    {
        string expected = _gateway.SendHost(Host);
        _gateway.SendHost("other.example");
        await _gateway.StartAsync();

        Assert.Equal(expected, await GetThumbprintAsync(name).WaitAsync(TestLimits.Hang));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Connection_ToATaskIsIdle_IsClosed()
    {
        var closed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await StartAsync(
            await _gateway.AddServerAsync(http =>
            {
                http.Features.Get<IConnectionLifetimeFeature>()!.ConnectionClosed.Register(() => closed.TrySetResult());
                return http.Response.WriteAsync("task");
            })
        );

        Assert.Equal("task", await _gateway.Http.GetStringAsync(Url));

        await closed.Task.WaitAsync(TestLimits.Hang);
    }

    // SslStream alters the name before sending it, so build the TLS 1.2 ClientHello by hand (RFC 5246, section 7.4.1.2).
    private static byte[] CreateClientHello(string name)
    {
        static byte[] Sized(byte[] data) => [(byte)(data.Length >> 8), (byte)data.Length, .. data];

        byte[] serverName = [0, 0, .. Sized(Sized([0, .. Sized(Encoding.ASCII.GetBytes(name))]))];
        byte[] curveP256 = [0, 10, 0, 4, 0, 2, 0, 23];
        byte[] ecdsaWithSha256 = [0, 13, 0, 4, 0, 2, 4, 3];
        byte[] ecdheWithAesGcm = [0, 2, 0xc0, 0x2b];
        byte[] hello = [3, 3, .. new byte[32], 0, .. ecdheWithAesGcm, 1, 0, .. Sized([.. serverName, .. curveP256, .. ecdsaWithSha256])];
        return [22, 3, 1, .. Sized([1, 0, .. Sized(hello)])];
    }

    private static SwarmEndpoint Dead() => new($"dead-{Guid.NewGuid()}", "127.0.0.1", TestPorts.Take());

    private static Task EchoBodyAsync(HttpContext http) => http.Request.Body.CopyToAsync(http.Response.Body);

    private static async Task EchoWebSocketAsync(HttpContext http)
    {
        if (http.WebSockets.IsWebSocketRequest)
        {
            using WebSocket socket = await http.WebSockets.AcceptWebSocketAsync();
            byte[] message = new byte[1];
            await socket.ReceiveAsync(message, default);
            await socket.SendAsync(message, WebSocketMessageType.Binary, true, default(CancellationToken));
            await socket.ReceiveAsync(message, default);
        }
    }

    // gRPC requests and responses use the same framing. The status is in the trailers.
    private static async Task EchoGrpcAsync(HttpContext http)
    {
        http.Response.ContentType = "application/grpc";
        await EchoBodyAsync(http);
        http.Response.AppendTrailer("grpc-status", "5");
    }

    private Task StartAsync(SwarmEndpoint task, params (string, string)[] labels)
    {
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host), .. labels], task);
        _gateway.SendHost(Host);
        return _gateway.StartAsync();
    }

    private async Task<string> PostAsync(string body)
    {
        using var content = new StringContent(body);
        using HttpResponseMessage response = await _gateway.Http.PostAsync(Url, content);
        return await response.Content.ReadAsStringAsync();
    }

    // TLS 1.2 does not encrypt the certificate. It is in the second record, after the message type and three lengths.
    private async Task<string> GetThumbprintAsync(string name)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, _gateway.HttpsPort);
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync(CreateClientHello(name));
        byte[] header = new byte[5];
        byte[] body = [];
        for (int i = 0; i < 2; i++)
        {
            await stream.ReadExactlyAsync(header);
            body = new byte[(header[3] << 8) | header[4]];
            await stream.ReadExactlyAsync(body);
        }

        using X509Certificate2 certificate = X509CertificateLoader.LoadCertificate(body.AsSpan(10, (body[8] << 8) | body[9]));
        return certificate.Thumbprint;
    }

    private Task WatchClients()
    {
        var reported = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _gateway.Traffic.WatchClients(() => reported.TrySetResult());
        return reported.Task.WaitAsync(TestLimits.Hang);
    }

    private async Task<ServiceTraffic?> MeasureAsync(bool isClosed = false) =>
        (
            await _gateway.Traffic.MeasureTrafficAsync(
                [
                    new ScaledService
                    {
                        ServiceId = "id-shop",
                        CountsConnections = true,
                        ScalesToZero = true,
                        IsClosed = isClosed,
                    },
                ],
                default
            )
        ).GetValueOrDefault("id-shop");
}
