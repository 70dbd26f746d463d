// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Client;
using Swarm.Gateway.Sandboxes;

namespace Swarm.Gateway.Tests.Sandboxes;

public sealed class SandboxProxyTests(SandboxSite site) : IClassFixture<SandboxSite>, IDisposable
{
    private readonly FakeTimeProvider _time = new();
    private readonly HttpClient _http = new(
        new SocketsHttpHandler
        {
            UseCookies = false,
            AllowAutoRedirect = false,
            UseProxy = false,
            MaxResponseDrainSize = 0,
        }
    )
    {
        Timeout = TestLimits.Hang,
    };

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Request_ResponseIsLost_ArrivesOnce()
    {
        Uri proxy = await site.StartAsync(app => app.MapSandboxProxy("/lab/", static _ => "drops", CreateAsync, port: 84).AllowAnonymous());

        await site.Dropping.AssertProxySendsOnceAsync(proxy.Port, "/lab", "502");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    public async Task Request_ToASuspendedSandbox_ResumesIt(int cachedMinutes)
    {
        string id = $"suspended-{cachedMinutes}";
        Sandbox box = await site.Client.Sandboxes.GetOrCreateAsync(id, SandboxSite.Web.SuspendWhenIdle(TimeSpan.FromHours(1)));
        await StartAsync(async (name, token) => (await site.Client.Sandboxes.FindAsync(name, token))!);
        _http.DefaultRequestHeaders.ConnectionClose = true;
        await PostAsync($"/labs/{id}/");

        for (int generation = 2; generation <= 3; generation++)
        {
            await box.SuspendAsync();
            _time.Advance(TimeSpan.FromMinutes(cachedMinutes));

            Assert.Equal("body", (await PostAsync($"/labs/{id}/"))[^1]);
            await box.RefreshAsync();
            Assert.Equal(generation, box.Generation);
        }
    }

    [Fact]
    public async Task Request_LosesItsPrefixAndCredentials()
    {
        await StartAsync(options: new() { RequestHeaders = { "HX-Request" } });
        foreach (string name in "Authorization Cookie X-Api-Key Cf-Access-Jwt-Assertion X-Forwarded-Prefix baggage".Split(' '))
        {
            _http.DefaultRequestHeaders.TryAddWithoutValidation(name, "a=secret");
        }

        _http.DefaultRequestHeaders.Referrer = new Uri("http://example.com/?access_token=secret");
        _http.DefaultRequestHeaders.Add("HX-Request", "true");

        string[] echo = await PostAsync("/labs/a/x%2Fy%252F?q=1%202&Access_Token=secret");

        Assert.Equal("/x%2Fy%252F?q=1%202", echo[1]);
        Assert.Contains("X-Forwarded-Prefix: /labs/a", echo);
        Assert.Contains("HX-Request: true", echo);
        Assert.Equal("body", echo[^1]);
        Assert.DoesNotContain("secret", string.Concat(echo), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("?q=1", "/labs/a/?q=1")]
    [InlineData("/?Location=/login", "/labs/a/login")]
    [InlineData("/?Location=/labs/a/login", "/labs/a/login")]
    [InlineData("/?Location=/../admin", "/labs/a/admin")]
    [InlineData("/?Location=/%252e%252e/admin", "/labs/a/admin")]
    [InlineData("/?Location=/labs/a/../../admin", "/labs/a/admin")]
    [InlineData("/?Location=../../admin", "/labs/a/admin")]
    [InlineData("/?Location=/labs/ab", "/labs/a/labs/ab")]
    [InlineData("/?Location=http://localhost/login", "/labs/a/login")]
    [InlineData("/?Location=https://example.com/", "https://example.com/")]
    public async Task Redirect_StaysUnderThePrefix(string target, string location)
    {
        await StartAsync();

        using HttpResponseMessage response = await _http.GetAsync("/labs/a" + target);

        Assert.Equal(location, response.Headers.Location?.OriginalString);
    }

    [Fact]
    public async Task Response_CannotAffectTheApplication_ButItsCookiesWork()
    {
        await StartAsync();
        string[] dropped = ["Clear-Site-Data", "Service-Worker-Allowed", "Access-Control-Allow-Origin", "X-Accel-Redirect"];
        const string Query = "Set-Cookie=session=1;Path=/;Domain=example.com&Set-Cookie=a=b,session=2&Cache-Control=public";

        using HttpResponseMessage response = await _http.GetAsync($"/labs/a/?{Query}&{string.Join("=*&", dropped)}=*");

        Assert.All(dropped, name => Assert.False(response.Headers.Contains(name)));
        Assert.True(response.Headers.CacheControl is { Private: true, Public: false });
        string cookie = Assert.Single(response.Headers.GetValues("Set-Cookie"));
        Assert.Matches(@"^sandbox\.\w+\.session=1; path=/labs/a/$", cookie);
        _http.DefaultRequestHeaders.Add("Cookie", $"session=secret; {cookie.Split(';')[0]}");
        Assert.Contains("Cookie: session=1", await PostAsync("/labs/a/"));
        Assert.DoesNotContain("Cookie: session=1", await PostAsync("/labs/b/"));
    }

    [Theory]
    [InlineData("Origin", "https://evil.example", 403)]
    [InlineData("Origin", "null", 403)]
    [InlineData("Origin", "https://app.example", 200)]
    [InlineData("Service-Worker", "script", 403)]
    public async Task Request_FromAnotherOriginOrForAServiceWorker_NeedsPermission(string header, string value, int status)
    {
        await StartAsync(options: new() { AllowedOrigins = { "https://app.example" } });
        _http.DefaultRequestHeaders.Add(header, value);

        Assert.Equal(status, await GetStatusAsync("/labs/a/"));
    }

    [Fact]
    public async Task WebSocket_WorksOnlyFromItsOrigin_AndKeepsTheSandboxActive()
    {
        var sandbox = new StubSandbox((await CreateAsync("a")).TaskId);
        await StartAsync((_, _) => Task.FromResult<Sandbox>(sandbox));
        string host = _http.BaseAddress!.Authority;
        var url = new Uri($"ws://{host}/labs/a");
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        using var foreign = new ClientWebSocket();
        using var socket = new ClientWebSocket();
        foreign.Options.SetRequestHeader("Origin", "http://127.0.0.1:1");
        socket.Options.SetRequestHeader("Origin", $"http://{host}");
        byte[] reply = new byte[1];

        await Assert.ThrowsAsync<WebSocketException>(() => foreign.ConnectAsync(url, _http, limit.Token));
        await socket.ConnectAsync(url, _http, limit.Token);
        await socket.SendAsync(new byte[] { 42 }, WebSocketMessageType.Binary, endOfMessage: true, limit.Token);
        await socket.ReceiveAsync(reply, limit.Token);

        Assert.Equal(42, reply[0]);
        Assert.Equal(1, sandbox.Users);
        socket.Abort();
        await Eventually.TrueAsync(() => sandbox.Users == 0);
    }

    [Theory]
    [InlineData("204 Empty\r\nContent-Length: 2", "Empty", null)]
    [InlineData("099 X", "Bad Gateway", null)]
    [InlineData("101 X\r\nUpgrade: websocket\r\nConnection: upgrade", "Bad Gateway", null)]
    [InlineData("200 OK\r\nContent-Disposition: attachment; filename=\"é.txt\"", "OK", "é.txt")]
    public async Task UnusualResponse_IsRepairedOrRejected(string head, string reason, string? fileName)
    {
        _http.BaseAddress = await site.StartAsync(app => app.MapSandboxProxy("/", _ => "a", CreateAsync, port: 83).AllowAnonymous());

        using HttpResponseMessage response = await _http.GetAsync("/?" + Uri.EscapeDataString(head));

        Assert.Equal(reason, response.ReasonPhrase);
        Assert.Empty(response.Headers.Upgrade);
        Assert.Equal(fileName, response.Content.Headers.ContentDisposition?.FileNameStar);
    }

    [Fact]
    public async Task Response_IsStreamed()
    {
        await StartAsync();

        using var reader = new StreamReader(await _http.GetStreamAsync("/labs/a/endless"));

        Assert.NotNull(await reader.ReadLineAsync().WaitAsync(TestLimits.Hang));
    }

    [Fact]
    public async Task ReusedId_DoesNotGetThePooledConnection()
    {
        var old = new StubSandbox((await CreateAsync("a")).TaskId) { Leader = Task.FromException(new SandboxStoppedException()) };
        var instances = new Queue<Sandbox>([old, await CreateAsync("b")]);
        await StartAsync((_, _) => Task.FromResult(instances.Dequeue()));
        var connections = new HashSet<string>();
        await Eventually.TrueAsync("a reused connection", async () => !connections.Add((await PostAsync("/labs/a/"))[0]));
        await Eventually.TrueAsync(() => old.Users == 0);

        _time.Advance(SandboxCache.RefreshInterval);
        connections.Add((await PostAsync("/labs/a/"))[0]);

        Assert.True(connections.Add((await PostAsync("/labs/a/"))[0]));
    }

    [Fact]
    public async Task CachedSandboxWasRemoved_TheRequestReachesANewOne()
    {
        await StartAsync();
        await PostAsync("/labs/removed/?Connection=close");

        Assert.True(await site.Client.Sandboxes.RemoveAsync("removed"));

        Assert.Equal("body", (await PostAsync("/labs/removed/"))[^1]);
        Assert.NotNull(await site.Client.Sandboxes.FindAsync("removed"));
    }

    [Fact]
    public async Task Failures_HaveDistinctStatuses()
    {
        _http.BaseAddress = await site.StartAsync(app =>
        {
            app.MapSandboxProxy("/", _ => "failing", port: 80).AllowAnonymous();
            app.MapSandboxProxy("/crash", _ => "failing", port: 81).AllowAnonymous();
            app.MapSandboxProxy("/closed", _ => "failing", port: 82).AllowAnonymous();
            app.MapSandboxProxy("/nobody", _ => null, port: 80).AllowAnonymous();
            app.MapSandboxProxy("/unprotected", _ => "failing", port: 80);
            app.MapSandboxProxy("/bad", _ => "bad", (id, ct) => site.Client.Sandboxes.GetOrCreateAsync(id, Sandbox.Image("bad"), ct), 80)
                .AllowAnonymous();
        });

        Assert.Equal(404, await GetStatusAsync("/"));
        await CreateAsync("failing");
        Assert.Equal(200, await GetStatusAsync("/"));
        Assert.Equal(404, await GetStatusAsync("/nobody/"));
        Assert.Equal(500, await GetStatusAsync("/unprotected/"));
        Assert.Equal(502, await GetStatusAsync("/closed/"));
        Assert.Equal(503, await GetStatusAsync("/bad/"));
        await GetStatusAsync("/crash/");
        await Eventually.TrueAsync("410", async () => await GetStatusAsync("/") == 410);
    }

    [Theory]
    [InlineData(true, 200)]
    [InlineData(false, 403)]
    public async Task FallbackPolicy_AppliesEvenWithoutTheMiddleware(bool isAllowed, int status)
    {
        AuthorizationPolicy policy = new AuthorizationPolicyBuilder().RequireAssertion(_ => isAllowed).Build();
        _http.BaseAddress = await site.StartAsync(
            app =>
            {
                app.MapSandboxProxy("/", _ => "a", CreateAsync, port: 80);

                // In this mistaken order, the authorization middleware never runs.
                app.UseRouting().UseEndpoints(_ => { });
                app.UseAuthorization();
            },
            services => services.AddAuthorizationBuilder().SetFallbackPolicy(policy)
        );

        Assert.Equal(status, await GetStatusAsync("/"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Page_HasAnOpaqueOrigin_UnlessTheProxyHasItsOwnHost(bool hasOwnHost)
    {
        _http.BaseAddress = await site.StartAsync(app =>
        {
            IEndpointConventionBuilder proxy = app.MapSandboxProxy("/lab", _ => "a", CreateAsync, port: 80).AllowAnonymous();
            _ = hasOwnHost ? proxy.RequireHost("127.0.0.1") : proxy;
        });

        using HttpResponseMessage response = await _http.GetAsync("/lab/?Content-Security-Policy=img-src%20*");

        string[] policies = [.. response.Headers.GetValues("Content-Security-Policy")];
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        Assert.Contains("img-src *", policies);
        Assert.Equal(!hasOwnHost, policies.Any(static p => p.StartsWith("sandbox ", StringComparison.Ordinal)));
        Assert.DoesNotContain(policies, static p => p.Contains("allow-same-origin", StringComparison.Ordinal));
    }

    private Task<Sandbox> CreateAsync(string id, CancellationToken token = default) =>
        site.Client.Sandboxes.GetOrCreateAsync(id, SandboxSite.Web, token).WaitAsync(TestLimits.Hang, token);

    private async Task StartAsync(Func<string, CancellationToken, Task<Sandbox>>? get = null, SandboxProxyOptions? options = null) =>
        _http.BaseAddress = await site.StartAsync(
            app =>
                app.MapGroup("/labs")
                    .MapSandboxProxy("/{id}/", http => (string?)http.Request.RouteValues["id"], get ?? CreateAsync, port: 80, options)
                    .AllowAnonymous(),
            services => services.AddSingleton<TimeProvider>(_time)
        );

    private async Task<int> GetStatusAsync(string target)
    {
        using HttpResponseMessage response = await _http.GetAsync(target);
        return (int)response.StatusCode;
    }

    private async Task<string[]> PostAsync(string target)
    {
        using var body = new StringContent("body");
        using HttpResponseMessage response = await _http.PostAsync(target, body);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        return (await response.Content.ReadAsStringAsync()).Split('\n');
    }
}
