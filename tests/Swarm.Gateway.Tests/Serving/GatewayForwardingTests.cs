// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Swarm.Core;
using Swarm.Gateway.Tests.Support;
using Swarm.ServiceDiscovery;

namespace Swarm.Gateway.Tests.Serving;

/// <summary>Checks the bytes that the <c>AddSwarmGateway</c> gateway forwards, and its connections to tasks.</summary>
public sealed class GatewayForwardingTests : IAsyncDisposable
{
    private const string Host = "shop.example";
    private const string Url = "https://shop.example/";

    private const string IPNetworkOfProxies = "127.0.0.0/8";

    private readonly HttpsGateway _gateway = new(static options =>
    {
        options.TrustedProxies.Add(IPNetworkOfProxies);
        options.AccessLog = true;
    });
    private string _thumbprint = "";

    public ValueTask DisposeAsync() => _gateway.DisposeAsync();

    [Theory]
    [InlineData(
        "/api/a%2Fb/caf%E9/%2541%7e//?q=%41%2f+%E9",
        "/api/a%2Fb/caf%E9/%2541%7e//?q=%41%2f+%E9",
        "/a%2Fb/caf%E9/%2541%7e//?q=%41%2f+%E9"
    )]
    [InlineData("/%61pi/a%2Fb", "/%61pi/a%2Fb", "/a%2Fb")]
    [InlineData("/api?q=/../", "/api?q=/../", "/?q=/../")]
    [InlineData("/api/a\\c", "/api/a%5Cc", "/a%5Cc")]
    [InlineData("/other/../api/./a?%41", "/api/a?%41", "/a?%41")]
    [InlineData("/other/%2e%2E/api/a", "/api/a", "/a")]
    [InlineData("http://shop.example/other/../api/a?b", "/api/a?b", "/a?b")]
    public async Task Target_OfTheClient_ChangesOnlyIfItIsNotSafe(string sent, string complete, string stripped)
    {
        SwarmEndpoint task = await _gateway.AddServerAsync(EchoAsync);
        _gateway.Cluster.Put("all", [(GatewayLabels.Path, "/api")], task);
        _gateway.Cluster.Put(
            "strip",
            [(GatewayLabels.Host, "strip.example"), (GatewayLabels.Path, "/api"), (GatewayLabels.StripPath, "true")],
            task
        );
        _thumbprint = _gateway.SendHost(Host);
        await _gateway.StartAsync();

        Assert.Contains($"Location: https://{Host}{complete}", await SendAsync(sent, Host));
        Assert.Contains(
            $"X-Target: {complete}",
            await SendAsync(sent.Replace(Host, "all.example", StringComparison.Ordinal), "all.example")
        );
        Assert.Contains(
            $"X-Target: {stripped}",
            await SendAsync(sent.Replace(Host, "strip.example", StringComparison.Ordinal), "strip.example")
        );
    }

    [Theory]
    [InlineData("J\u00fcrgen")]
    [InlineData("J\u00c3\u00bcrgen \u00e2\u0082\u00ac")]
    public async Task Headers_WithBytesOutsideAscii_PassInBothDirections(string bytes)
    {
        await StartAsync(await _gateway.AddServerAsync(EchoAsync));

        Assert.Contains($"Content-Disposition: name={bytes}", await SendAsync("/", Host, isHttps: true, $"Cookie: name={bytes}\r\n"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Request_HostIsWrongPunycode_IsRejected(bool isHttps)
    {
        await StartAsync(await _gateway.AddServerAsync(EchoAsync));

        Assert.Equal("HTTP/1.1 400 Bad Request", (await SendAsync("/", "xn--", isHttps))[0]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Requests_ThroughABalancer_UseNewConnections(bool isBalancedAtFirst)
    {
        SwarmEndpoint task = await _gateway.AddServerAsync(static http => http.Response.WriteAsync(http.Connection.Id));
        _gateway.Cluster.IsBalanced = isBalancedAtFirst;
        await StartAsync(task);
        HashSet<string> connections = [await _gateway.Http.GetStringAsync(Url)];

        _gateway.Cluster.IsBalanced = true;
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)], task);

        await Eventually.TrueAsync("the gateway has used four connections", async () =>
            connections.Add(await _gateway.Http.GetStringAsync(Url)) && connections.Count == 4
        );
    }

    [Theory]
    [InlineData("/api/..%2fadmin")]
    [InlineData("/api/..%5cadmin")]
    [InlineData("/api/..\\admin")]
    [InlineData("/api/..;/admin")]
    [InlineData("/api/%252e%252e/admin")]
    public async Task Path_ThatATaskCouldReadOutsideOfItsRoute_IsRejected(string target)
    {
        await StartAsync((GatewayLabels.Path, "/api"));

        Assert.Equal("HTTP/1.1 400 Bad Request", (await SendAsync(target, "any.example"))[0]);
    }

    [Fact]
    public async Task Path_LongerThanKestrelAllowsByDefault_IsRouted()
    {
        await StartAsync((GatewayLabels.Path, "/api"));
        string target = "/other?q=" + new string('a', 30_000);

        Assert.Equal("HTTP/1.1 404 Not Found", (await SendAsync(target, "any.example"))[0]);
    }

    [Fact]
    public async Task Headers_OfATrustedProxy_NameTheClient_AndForgedOnesAreRemoved()
    {
        await StartAsync((GatewayLabels.Path, "/api"));
        const string Headers =
            "X-Forwarded-For: 192.0.2.9, 203.0.113.7\r\nX-Forwarded-Proto: https, https\r\nProxy: evil\r\nX-Original-URL: /admin\r\n";

        List<string> response = await SendAsync("/api", "any.example", headers: Headers);

        Assert.Contains("Got-X-Forwarded-For: 203.0.113.7", response);
        Assert.Contains("Got-X-Forwarded-Proto: https", response);
        Assert.DoesNotContain(response, static line =>
            line.StartsWith("Got-Proxy", StringComparison.Ordinal) || line.StartsWith("Got-X-Original", StringComparison.Ordinal)
        );
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Headers_InWhichACdnNamesTheClient_PassOnlyFromTrustedProxies(bool isTrusted)
    {
        string[] names =
        [
            "True-Client-IP",
            "CF-Connecting-IP",
            "CF-Connecting-IPv6",
            "Fastly-Client-IP",
            "X-Azure-ClientIP",
            "X-Client-IP",
            "Client-IP",
            "X-Cluster-Client-IP",
            "CloudFront-Viewer-Address",
            "Fly-Client-IP",
            "X-AppEngine-User-IP",
            "X-Envoy-External-Address",
            "X-Originating-IP",
            "X-Remote-IP",
            "X-Remote-Addr",
            "Proxy-Client-IP",
            "WL-Proxy-Client-IP",
        ];
        await using var gateway = new HttpsGateway(options => options.TrustedProxies.Add(isTrusted ? "127.0.0.0/8" : "10.0.0.0/8"));
        SwarmEndpoint task = await gateway.AddServerAsync(http =>
            http.Response.WriteAsync(string.Join(',', names.Where(http.Request.Headers.ContainsKey)))
        );
        gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)], task);
        gateway.SendHost(Host);
        await gateway.StartAsync();
        using var request = new HttpRequestMessage(HttpMethod.Get, Url);
        Array.ForEach(names, name => request.Headers.Add(name, "192.0.2.9"));

        using HttpResponseMessage response = await gateway.Http.SendAsync(request);

        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Equal(isTrusted ? string.Join(',', names) : "", await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task Request_ForATunnel_IsRejected()
    {
        await StartAsync((GatewayLabels.Host, Host));

        List<string> response = await SendAsync($"{Host}:22", $"{Host}:22", method: "CONNECT");

        Assert.Equal("HTTP/1.1 405 Method Not Allowed", response[0]);
    }

    [Fact]
    public async Task Body_LargerThanTheLabelAllows_IsRejected()
    {
        await StartAsync((GatewayLabels.Path, "/api"), (GatewayLabels.MaxBody, "1KiB"));

        Assert.StartsWith(
            "HTTP/1.1 413",
            (await SendAsync("/api", "any.example", headers: "Content-Length: 2000\r\n"))[0],
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task RedirectFrom_LeadsToTheFirstHostName()
    {
        await StartAsync((GatewayLabels.Host, Host), (GatewayLabels.RedirectFrom, "www." + Host));

        Assert.Contains(await SendAsync("/a?b", "www." + Host), static line =>
            line.StartsWith("Location: ", StringComparison.Ordinal) && line.EndsWith($"://{Host}/a?b", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task Events_HeadersArriveBeforeTheFirstEvent()
    {
        await StartAsync(
            await _gateway.AddServerAsync(static async http =>
            {
                http.Response.ContentType = "text/event-stream";
                await http.Response.Body.FlushAsync();
                await new TaskCompletionSource().Task.WaitAsync(http.RequestAborted);
            })
        );

        Assert.Contains("Content-Type: text/event-stream", await SendAsync("/", Host, isHttps: true));
    }

    [Fact]
    public async Task Response_SilentForLongerThanTheLabelAllows_Gets504_AndIsCounted()
    {
        using var requests = new MetricRecorder("swarm.gateway.request.duration");
        SwarmEndpoint task = await _gateway.AddServerAsync(static http => new TaskCompletionSource().Task.WaitAsync(http.RequestAborted));
        _gateway.Cluster.Put("silent", [(GatewayLabels.Path, "/api"), (GatewayLabels.Timeout, "1s")], task);
        _gateway.SendHost(Host);
        await _gateway.StartAsync();

        Assert.StartsWith("HTTP/1.1 504", (await SendAsync("/api", "any.example"))[0], StringComparison.Ordinal);
        await Eventually.TrueAsync("the request is counted", () =>
            Task.FromResult(requests.Read(("service", "silent"), ("status", "504")).Count == 1)
        );
    }

    [Fact]
    public async Task Upload_RejectedBeforeItsEnd_TheClientGetsTheResponseOfTheTask()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await StartAsync(new SwarmEndpoint("task", "127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port));
        using var body = new ByteArrayContent(new byte[24 * 1024 * 1024]);

        Task<HttpResponseMessage> upload = _gateway.Http.PostAsync(Url, body);
        using (Socket task = await listener.AcceptSocketAsync())
        {
            await task.ReceiveAsync(new byte[1024]);
            await task.SendAsync("HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"u8.ToArray());
        }

        using HttpResponseMessage response = await upload;
        Assert.Equal(HttpStatusCode.RequestEntityTooLarge, response.StatusCode);
    }

    [Fact]
    public async Task AccessLog_NamesTheClientAndTheService_WithoutTheQuery()
    {
        await StartAsync((GatewayLabels.Path, "/api"));

        await SendAsync("/api/a%1b?token=secret", "any.example", headers: "X-Forwarded-For: 203.0.113.7\r\n");

        await Eventually.TrueAsync(() => _gateway.Log.Requests.Any(IsOfClient), () => string.Join('\n', _gateway.Log.Requests));
        Assert.Matches(
            @"^203\.0\.113\.7 GET http://any\.example/api/a%1B 200 \d+ ms, service shop$",
            _gateway.Log.Requests.Single(IsOfClient)
        );

        static bool IsOfClient(string line) => line.StartsWith("203.", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("any.example:65536")]
    [InlineData("any.example:99999999999")]
    public async Task Request_PortOfTheHostIsTooLarge_IsRejected(string host)
    {
        await StartAsync((GatewayLabels.Path, "/api"));

        Assert.Equal("HTTP/1.1 400 Bad Request", (await SendAsync("/api", host))[0]);
    }

    [Fact]
    public async Task Request_BodyIsCorrupt_LeavesNoWarning()
    {
        await StartAsync((GatewayLabels.Path, "/api"));

        await SendAsync("/api", "any.example", headers: "Transfer-Encoding: chunked\r\n\r\nno size\r\n");

        await Eventually.TrueAsync(
            () => _gateway.Log.Requests.Any(static line => line.Contains("/api", StringComparison.Ordinal)),
            () => "the request has not ended"
        );
        Assert.Empty(_gateway.Log.ProxyWarnings);
    }

    [Fact]
    public async Task StickyCookie_OverHttps_IsProtected()
    {
        _gateway.Cluster.Put(
            "shop",
            [(GatewayLabels.Host, Host), (GatewayLabels.Sticky, "true")],
            await _gateway.AddServerAsync(EchoAsync)
        );
        _thumbprint = _gateway.SendHost(Host);
        await _gateway.StartAsync();

        string cookie = Assert.Single(await SendAsync("/", Host, isHttps: true), static line =>
            line.StartsWith("Set-Cookie", StringComparison.Ordinal)
        );

        Assert.EndsWith("; secure; samesite=lax; httponly", cookie, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SilentConnections_OfOneAddress_EndItsOldestOnes_AndOtherClientsAreServed()
    {
        const int Limit = 4;
        await using var gateway = new HttpsGateway(static options => options.MaxConnections = Limit);
        gateway.SendHost(Host);
        await gateway.StartAsync();
        Socket[] silent = [.. Enumerable.Range(0, 5 * Limit).Select(static _ => new Socket(SocketType.Stream, ProtocolType.Tcp))];
        foreach (Socket socket in silent)
        {
            await socket.ConnectAsync(IPAddress.Loopback, gateway.HttpPort);
        }

        await Eventually.TrueAsync("the gateway has closed the excess", () =>
            Task.FromResult(silent.Count(static s => !s.Poll(0, SelectMode.SelectRead)) <= Limit)
        );

        using HttpClient other = gateway.CreateClient();
        using HttpResponseMessage response = await other.GetAsync(Url);
        Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
        Assert.Contains(gateway.Log.Warnings, static line => line.Contains("127.0.0.1", StringComparison.Ordinal));
        Array.ForEach(silent, static socket => socket.Dispose());
    }

    private async Task StartAsync(params (string, string)[] labels)
    {
        _gateway.Cluster.Put("shop", labels, await _gateway.AddServerAsync(EchoAsync));
        _gateway.SendHost(Host);
        await _gateway.StartAsync();
    }

    private static Task EchoAsync(HttpContext http)
    {
        foreach (string name in new[] { "X-Forwarded-For", "X-Forwarded-Proto", "Proxy", "X-Original-URL" })
        {
            http.Response.Headers["Got-" + name] = http.Request.Headers[name];
        }

        http.Response.Headers["X-Target"] = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        http.Response.Headers.ContentDisposition = http.Request.Headers.Cookie;
        return Task.CompletedTask;
    }

    private Task StartAsync(SwarmEndpoint task)
    {
        _gateway.Cluster.Put("shop", [(GatewayLabels.Host, Host)], task);
        _thumbprint = _gateway.SendHost(Host);
        return _gateway.StartAsync();
    }

    // HttpClient would alter the request. Each character is sent as one byte. Returns the response lines that precede the body.
    private async Task<List<string>> SendAsync(string target, string host, bool isHttps = false, string headers = "", string method = "GET")
    {
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, isHttps ? _gateway.HttpsPort : _gateway.HttpPort);
        await using Stream stream = isHttps
            ? new SslStream(client.GetStream(), false, (_, certificate, _, _) => certificate!.GetCertHashString() == _thumbprint)
            : client.GetStream();
        if (stream is SslStream tls)
        {
            await tls.AuthenticateAsClientAsync(Host).WaitAsync(TestLimits.Hang);
        }

        await stream.WriteAsync(Encoding.Latin1.GetBytes($"{method} {target} HTTP/1.1\r\nHost: {host}\r\n{headers}\r\n"));
        using var reader = new StreamReader(stream, Encoding.Latin1);
        List<string> lines = [];
        while (await reader.ReadLineAsync().WaitAsync(TestLimits.Hang) is { Length: > 0 } line)
        {
            lines.Add(line);
        }

        return lines;
    }
}
