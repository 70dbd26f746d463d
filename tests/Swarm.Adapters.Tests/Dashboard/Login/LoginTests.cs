// SPDX-License-Identifier: Apache-2.0
using System.Net.WebSockets;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Time.Testing;
using Swarm.Dashboard.Login;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Login;

public sealed class LoginTests : IAsyncLifetime
{
    private readonly FakeTasks _cluster = new();
    private readonly FakeTimeProvider _time = new(DateTimeOffset.UtcNow);
    private readonly SwarmDashboardLinks _links;
    private DashboardApp _app = null!;

    public LoginTests() => _links = new SwarmDashboardLinks(new Uri("http://127.0.0.1:4280/swarm"), _time);

    public async ValueTask InitializeAsync() => _app = await StartAsync(_links);

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    /// <summary>Browsers cannot send the session when they navigate to a page, so the page itself redirects to the login.</summary>
    [Fact]
    public async Task WithoutASession_EveryoneGetsTheFiles_AndTheApiRejects()
    {
        Assert.Equal(200, (await _app.SendAsync(HttpMethod.Get, "", null)).Status);
        Assert.Equal(200, (await _app.SendAsync(HttpMethod.Get, "scripts/session.js", null)).Status);
        Assert.Equal(200, (await _app.SendAsync(HttpMethod.Get, "login.js", null)).Status);
        ApiResult login = await _app.SendAsync(HttpMethod.Get, "login", null);
        Assert.Equal(200, login.Status);
        Assert.Contains("swarmctl dashboard login", login.Body, StringComparison.Ordinal);

        foreach (string path in (string[])["api/access", "api/live", "api/tasks/t1/shell"])
        {
            ApiResult result = await _app.SendAsync(HttpMethod.Get, path, null);
            Assert.Equal((401, "Bearer"), (result.Status, result.Headers["WWW-Authenticate"]));
        }
    }

    /// <summary>Browsers send a host's cookies to all of its ports, including those of the cluster's services.</summary>
    [Fact]
    public async Task Link_OpensASessionWithoutACookie_Once()
    {
        DashboardLink link = _links.Create(new LinkPermissions(IsReadOnly: false, ""));
        Assert.Equal("http://127.0.0.1:4280/swarm/login", link.Address.GetLeftPart(UriPartial.Path));
        Assert.Equal(_time.GetUtcNow() + SwarmDashboardLinks.Lifetime, link.ExpiresAt);

        ApiResult first = await UseAsync(link);
        ApiResult second = await UseAsync(link);

        Assert.Equal((200, "no-store"), (first.Status, first.Headers["Cache-Control"]));
        Assert.DoesNotContain("Set-Cookie", first.Headers.Keys);
        Assert.Equal("""{"canChange":true,"canSignOut":true,"canReadArguments":true}""", (await GetAccessAsync(first)).Body);
        Assert.Equal(403, second.Status);
        Assert.Contains("this link has already been used or has expired", second.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Session_Ends()
    {
        ApiResult login = await UseAsync(_links.Create(new LinkPermissions(IsReadOnly: false, "")));

        _time.Advance(TimeSpan.FromHours(12) - TimeSpan.FromSeconds(1));
        Assert.Equal(200, (await GetAccessAsync(login)).Status);
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(401, (await GetAccessAsync(login)).Status);
    }

    [Fact]
    public async Task ReadOnlyLink_AllowsNoChanges()
    {
        ApiResult login = await UseAsync(_links.Create(new LinkPermissions(IsReadOnly: true, "")));

        Assert.Equal("""{"canSignOut":true}""", (await GetAccessAsync(login)).Body);
        ApiResult change = await _app.SendAsync(HttpMethod.Post, "api/actions", "{}", ("Swarm-Session", SessionOf(login)));
        Assert.Equal(403, change.Status);
        Assert.Contains("run 'swarmctl dashboard login' without --read-only", change.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RevokedClient_LosesItsSessionsAndLinks()
    {
        DashboardLink unused = _links.Create(new LinkPermissions(IsReadOnly: false, FakeClients.AliceId));
        ApiResult login = await UseAsync(_links.Create(new LinkPermissions(IsReadOnly: false, FakeClients.AliceId)));
        Assert.Equal("""{"user":"alice","canChange":true,"canSignOut":true,"canReadArguments":true}""", (await GetAccessAsync(login)).Body);

        _cluster.Clients.RevokeAlice();
        ApiResult change = await _app.SendAsync(HttpMethod.Post, "api/actions", "{}", ("Swarm-Session", SessionOf(login)));
        ApiResult second = await UseAsync(unused);

        Assert.Equal(401, change.Status);
        Assert.Equal("Bearer", change.Headers["WWW-Authenticate"]);
        Assert.Equal(403, second.Status);
        Assert.Contains("the client that created this link has been revoked", second.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RevokedClient_LosesItsShells()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        ApiResult login = await UseAsync(_links.Create(new LinkPermissions(IsReadOnly: false, FakeClients.AliceId)));
        using ClientWebSocket socket = await _app.ConnectAsync("api/tasks/t1/shell", ["swarm.shell", $"swarm.session.{SessionOf(login)}"]);
        Assert.Equal("swarm.shell", socket.SubProtocol);
        await socket.SendAsync("x"u8.ToArray(), WebSocketMessageType.Binary, endOfMessage: true, cancellation);
        await socket.ReceiveAsync(new byte[16], cancellation);

        _cluster.Clients.RevokeAlice();
        _time.Advance(ClientSessions.CheckInterval);

        await _cluster.Ended.WaitAsync(TestLimits.Hang, cancellation);
    }

    [Fact]
    public async Task SignOut_RevokesThatSessionAndClosesItsShell()
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        ApiResult login = await UseAsync(_links.Create(new LinkPermissions(IsReadOnly: false, "")));
        ApiResult other = await UseAsync(_links.Create(new LinkPermissions(IsReadOnly: false, "")));
        using ClientWebSocket socket = await _app.ConnectAsync("api/tasks/t1/shell", ["swarm.shell", $"swarm.session.{SessionOf(login)}"]);
        await socket.SendAsync("x"u8.ToArray(), WebSocketMessageType.Binary, endOfMessage: true, cancellation);
        await socket.ReceiveAsync(new byte[16], cancellation);

        ApiResult logout = await _app.SendAsync(HttpMethod.Post, "api/logout", null, ("Swarm-Session", SessionOf(login)));

        Assert.Equal(204, logout.Status);
        Assert.Equal(401, (await GetAccessAsync(login)).Status);
        Assert.Equal(
            401,
            (await _app.SendAsync(HttpMethod.Get, "api/access", null, ("Swarm-Session", login.GetText("refreshToken")))).Status
        );
        Assert.Equal(200, (await GetAccessAsync(other)).Status);
        await _cluster.Ended.WaitAsync(TestLimits.Hang, cancellation);
    }

    [Fact]
    public async Task Link_OfAnotherSite_IsNotUsed()
    {
        DashboardLink link = _links.Create(new LinkPermissions(IsReadOnly: false, ""));
        string body = $$"""{"code":"{{CodeOf(link)}}"}""";

        Assert.Equal(403, (await _app.SendAsync(HttpMethod.Post, "login", body, ("Sec-Fetch-Site", "cross-site"))).Status);
        Assert.Equal(200, (await UseAsync(link)).Status);
    }

    [Fact]
    public void Redeem_OldLinks_DoNotWork()
    {
        string old = CodeOf(_links.Create(new LinkPermissions(IsReadOnly: true, "")));
        _time.Advance(SwarmDashboardLinks.Lifetime - TimeSpan.FromSeconds(1));
        string newer = CodeOf(_links.Create(new LinkPermissions(IsReadOnly: true, "")));
        _time.Advance(TimeSpan.FromSeconds(1));

        Assert.Null(_links.Redeem(old));
        Assert.Null(_links.Redeem(""));
        Assert.True(_links.Redeem(newer)?.IsReadOnly);
        Assert.Null(_links.Redeem(newer));
    }

    [Fact]
    public void Create_TooManyLinks_ReplacesTheOldest()
    {
        string[] codes =
        [
            .. Enumerable
                .Range(0, SwarmDashboardLinks.MaxLinks + 1)
                .Select(_ => CodeOf(_links.Create(new LinkPermissions(IsReadOnly: false, "")))),
        ];

        Assert.Null(_links.Redeem(codes[0]));
        Assert.False(_links.Redeem(codes[1])?.IsReadOnly);
        Assert.Equal(codes.Length, codes.Distinct().Count());
    }

    private static string CodeOf(DashboardLink link) => link.Address.Fragment[1..];

    private static string SessionOf(ApiResult login) => login.GetText("accessToken");

    private Task<DashboardApp> StartAsync(SwarmDashboardLinks links) =>
        DashboardApp.StartAsync(
            _cluster.Client,
            services =>
            {
                services.AddSingleton<TimeProvider>(_time);
                services.AddSwarmDashboardLogin(links);
                services.AddDataProtection().UseEphemeralDataProtectionProvider();
            },
            static app => app.MapSwarmDashboard()
        );

    private Task<ApiResult> UseAsync(DashboardLink link, DashboardApp? app = null) =>
        (app ?? _app).SendAsync(HttpMethod.Post, "login", $$"""{"code":"{{CodeOf(link)}}"}""");

    private Task<ApiResult> GetAccessAsync(ApiResult login) =>
        _app.SendAsync(HttpMethod.Get, "api/access", null, ("Swarm-Session", SessionOf(login)));
}
