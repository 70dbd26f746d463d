// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Builder;
using Swarm.Dashboard.Login;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Login;

/// <summary>Tests who may change the cluster when the application sets no change policy.</summary>
public sealed class DefaultAccessTests : IAsyncLifetime
{
    private readonly FakeTasks _cluster = new();

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await _cluster.DisposeAsync();

    [Theory]
    [InlineData(true, "Peer", "192.0.2.9")]
    [InlineData(false, "Peer", "192.0.2.9")]
    [InlineData(false, "Peer", "unix socket")]
    [InlineData(false, "X-Forwarded-For", "192.0.2.9")]
    [InlineData(false, "X-Forwarded-For", "127.0.0.1")]
    [InlineData(false, "X-Original-For", "127.0.0.1:4000")]
    [InlineData(false, "Forwarded", "for=192.0.2.9")]
    [InlineData(false, "X-Real-IP", "192.0.2.9")]
    [InlineData(false, "Via", "1.1 Caddy")]
    [InlineData(false, "Host", "shop.example")]
    [InlineData(false, "Referer", "https://shop.example/swarm/")]
    public async Task RemoteOrProxiedViewer_OnlyReads(bool isAnonymous, string header, string value)
    {
        await using DashboardApp app = await StartAsync(isAnonymous);
        (string, string)[] remote = [("User", "ana"), (header, value)];

        ApiResult change = await app.SendAsync(HttpMethod.Post, "api/actions", "{}", remote);

        Assert.Equal(403, change.Status);
        Assert.Contains("ChangePolicy", change.Error, StringComparison.Ordinal);
        Assert.Equal(403, (await app.SendAsync(HttpMethod.Get, "api/tasks/t1/shell", null, remote)).Status);
        Assert.Equal("""{"user":"ana"}""", (await app.SendAsync(HttpMethod.Get, "api/access", null, remote)).Body);
        Assert.Equal("""{"user":"ana","canChange":true,"canReadArguments":true}""", (await app.GetAsync("api/access")).Body);
    }

    /// <summary>With only <c>proxy_pass</c>, nginx before 1.29.7 adds no header, but speaks HTTP/1.0.</summary>
    [Theory]
    [InlineData("HTTP/1.0", false)]
    [InlineData("HTTP/1.1", true)]
    public async Task LocalRequest_MayChange_UnlessItsProtocolRevealsAProxy(string protocol, bool canChange)
    {
        CancellationToken cancellation = TestContext.Current.CancellationToken;
        await using DashboardApp app = await StartAsync(isAnonymous: true);
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, app.Address.Port, cancellation);
        string request = $"GET /swarm/api/access {protocol}\r\nHost: {app.Address.Authority}\r\nConnection: close\r\n\r\n";

        await client.GetStream().WriteAsync(System.Text.Encoding.ASCII.GetBytes(request), cancellation);

        using var reader = new StreamReader(client.GetStream());
        string response = await reader.ReadToEndAsync(cancellation);
        Assert.StartsWith("HTTP/1.1 200", response, StringComparison.Ordinal);
        Assert.Equal(canChange, response.Contains("canChange", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("01", 1000, true)]
    [InlineData("01", 0, true)]
    [InlineData("01", 33, false)]
    [InlineData("05", 0, false)] // The kernel lists a socket that its owner has closed as root's.
    public void LocalConnection_IsTrusted_OnlyFromTheSameAccountOrRoot(string state, int user, bool isTrusted)
    {
        string[] sockets =
        [
            "   0: 0100007F:1388 0100007F:C350 01 00000000:00000000 00:00000000 00000000  1000        0 11 1",
            $"   1: 0100007F:C350 0100007F:1388 {state} 00000000:00000000 00:00000000 00000000  {user}        0 12 1",
        ];

        Assert.Equal(isTrusted, LocalRequest.IsFromOwnAccount(sockets, clientPort: 50_000, serverPort: 5000));
    }

    private Task<DashboardApp> StartAsync(bool isAnonymous) => DashboardApp.StartAsync(_cluster.Client, DashboardApp.AddUsers, app =>
        {
            app.Use(
                static (http, next) =>
                {
                    if (http.Request.Headers.TryGetValue("Peer", out Microsoft.Extensions.Primitives.StringValues peer))
                    {
                        http.Connection.RemoteIpAddress = IPAddress.TryParse(peer, out IPAddress? address) ? address : null;
                    }

                    return next(http);
                }
            );
            IEndpointConventionBuilder page = app.MapSwarmDashboard();
            _ = isAnonymous ? page.AllowAnonymous() : page.RequireAuthorization(HeaderUsers.Operators);
        });
}
