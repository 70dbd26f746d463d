// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Http;

public sealed class DashboardEndpointTests : IAsyncLifetime
{
    private readonly DashboardCluster _cluster = new();

    private DashboardApp App => _cluster.App;

    public ValueTask InitializeAsync() => _cluster.InitializeAsync();

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData("")]
    [InlineData("api/access")]
    [InlineData("api/live")]
    [InlineData("api/sandboxes")]
    [InlineData("api/nodes/x/disk")]
    [InlineData("api/tasks/x/shell")]
    public async Task Request_WithoutAUser_IsRejected(string path) =>
        Assert.Equal(401, (await App.SendAsync(HttpMethod.Get, path, null)).Status);

    [Fact]
    public async Task Access_HasTheNameAndThePermissions()
    {
        Assert.Equal("""{"user":"ana","canChange":true,"canReadArguments":true}""", (await App.GetAsync("api/access")).Body);
        Assert.Equal("""{"user":"bob"}""", (await App.GetAsync("api/access", "bob")).Body);
    }

    [Theory]
    [InlineData("api/actions/preview")]
    [InlineData("api/actions")]
    public async Task Change_ByAReader_IsRejected(string path)
    {
        ApiResult result = await App.PostAsync(path, """{"kind":"drain","id":"x"}""", "bob");

        Assert.Equal(403, result.Status);
        Assert.Contains("you have read-only access", result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("GET", "api/access")]
    [InlineData("POST", "api/actions")]
    public async Task Request_OfAnotherSite_IsRejected(string method, string path)
    {
        string? body = method == "POST" ? "{}" : null;
        ApiResult result = await App.SendAsync(new HttpMethod(method), path, body, ("User", "ana"), ("Origin", "https://other.example"));

        Assert.Equal(403, result.Status);
        Assert.Contains("cross-site request rejected", result.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("api/services/nosuchservice", 404)]
    [InlineData("api/tasks/nosuchtask", 404)]
    [InlineData("api/logs", 400)]
    [InlineData("api/logs?service=x&tail=-1", 400)]
    [InlineData("api/nosuchpath", 404)]
    [InlineData("nosuchfile.js", 404)]
    public async Task BadRequest_HasAnErrorForPeople(string path, int status)
    {
        ApiResult result = await App.GetAsync(path);

        Assert.Equal(status, result.Status);
        Assert.NotEmpty(result.Error);
    }

    [Theory]
    [InlineData("not json", "the request does not contain valid JSON")]
    [InlineData("""{"kind":"scale","id":"x","replicas":-1}""", "the value of 'replicas' has the wrong type, or is out of range")]
    [InlineData("""{"kind":"scale","id":"x","replicas":}""", "the request does not contain valid JSON")]
    [InlineData("null", "the request body is empty")]
    [InlineData("{}", "unknown action ''")]
    [InlineData("""{"kind":"scale","id":"x"}""", "this service no longer exists")]
    public async Task BadAction_HasAnErrorForPeople(string json, string error) =>
        Assert.Equal(error, (await App.PostAsync("api/actions/preview", json)).Error);

    [Fact]
    public async Task Page_IsProtected_AndCachedByItsVersion()
    {
        ApiResult page = await App.GetAsync("");

        Assert.Equal((200, "text/html; charset=utf-8"), (page.Status, page.Headers["Content-Type"]));
        Assert.Contains("script-src 'self';", page.Headers["Content-Security-Policy"], StringComparison.Ordinal);
        Assert.Equal("DENY", page.Headers["X-Frame-Options"]);
        ApiResult again = await App.SendAsync(HttpMethod.Get, "", null, ("User", "ana"), ("If-None-Match", page.Headers["ETag"]));
        Assert.Equal(304, again.Status);
    }

    [Fact]
    public async Task Page_WithoutASlash_IsRedirected()
    {
        ApiResult result = await App.GetAsync("/swarm?a=b");

        Assert.Equal((302, "./swarm/?a=b"), (result.Status, result.Headers["Location"]));
    }

    [Fact]
    public async Task AllowAnonymous_NeedsNoAuthentication()
    {
        await using DashboardApp open = await DashboardApp.StartAsync(
            _cluster.Client,
            static _ => { },
            static app => app.MapSwarmDashboard().AllowAnonymous()
        );

        Assert.Equal("""{"canChange":true,"canReadArguments":true}""", (await open.SendAsync(HttpMethod.Get, "api/access", null)).Body);
    }

    /// <summary>A domain owner can point the domain at this machine, which makes their page same-site with the dashboard.</summary>
    [Theory]
    [InlineData("other.example:5000", true, 403)]
    [InlineData("other.example:8080", true, 403)]
    [InlineData("swarm.example", true, 200)]
    [InlineData("localhost:5000", true, 200)]
    [InlineData("web-1", true, 200)]
    [InlineData("192.0.2.1:5000", true, 200)]
    [InlineData("[::1]:5000", true, 200)]
    [InlineData("other.example:5000", false, 200)]
    public async Task AllowAnonymous_AcceptsOnlyNamesThatUntrustedHostsCannotHave(string host, bool isBrowser, int status)
    {
        await using DashboardApp open = await DashboardApp.StartAsync(
            _cluster.Client,
            static _ => { },
            app =>
            {
                IEndpointConventionBuilder page = app.MapSwarmDashboard().AllowAnonymous();
                if (host is "swarm.example" or "other.example:8080")
                {
                    page.RequireHost(host.Replace("other.example", "*", StringComparison.Ordinal));
                }
            }
        );

        ApiResult result = await open.SendAsync(
            HttpMethod.Get,
            "api/access",
            null,
            [("Host", host), .. isBrowser ? [("Accept-Language", "en")] : Array.Empty<(string, string)>()]
        );

        Assert.Equal(status, result.Status);
        if (status == 403)
        {
            Assert.Contains("host name 'other.example' could belong to another site", result.Error, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task SignedInUser_CanUseAnyName() =>
        Assert.Equal(
            200,
            (
                await App.SendAsync(
                    HttpMethod.Get,
                    "api/access",
                    null,
                    ("User", "ana"),
                    ("Host", "swarm.example"),
                    ("Accept-Language", "en")
                )
            ).Status
        );

    [Fact]
    public async Task NoAuthentication_ThePageSaysWhatIsMissing()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(
            _cluster.Client,
            static _ => { },
            static host => host.MapSwarmDashboard()
        );

        foreach (string path in (string[])["", "api/access"])
        {
            ApiResult result = await app.SendAsync(HttpMethod.Get, path, null);
            Assert.Equal(500, result.Status);
            Assert.StartsWith(
                "The dashboard requires authentication. Call services.AddAuthentication()",
                result.Error,
                StringComparison.Ordinal
            );
        }
    }

    [Theory]
    [InlineData(null, "ana", 403)]
    [InlineData(HeaderUsers.Operators, "customer", 403)]
    [InlineData(HeaderUsers.Operators, "ana", 200)]
    public async Task SignedInUser_SeesTheCluster_OnlyWithANamedPolicy(string? changePolicy, string user, int status)
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client, DashboardApp.AddUsers, host =>
            host.MapSwarmDashboard(configure: options => options.ChangePolicy = changePolicy)
        );

        Assert.Equal(status, (await app.GetAsync("api/objects", user)).Status);
    }

    [Fact]
    public async Task SinglePageApplication_InTheDocumentedOrder_LeavesTheDashboardReachableAndProtected()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client, DashboardApp.AddUsers, static host =>
        {
            host.UseRouting();
            host.UseAuthentication();
            host.UseAuthorization();
            host.MapSwarmDashboard().RequireAuthorization(HeaderUsers.Operators);
            host.UseEndpoints(static _ => { });
            host.MapWhen(static _ => true, static spa => spa.Run(static http => Results.NoContent().ExecuteAsync(http)));
        });

        Assert.Equal(204, (await app.GetAsync("/orders/7")).Status);
        foreach (string path in (string[])["", "api/objects"])
        {
            Assert.Equal(200, (await app.GetAsync(path)).Status);
            Assert.Equal(403, (await app.GetAsync(path, "customer")).Status);
            Assert.Equal(401, (await app.SendAsync(HttpMethod.Get, path, null)).Status);
        }
    }

    [Fact]
    public async Task ManyStreams_AreLimited()
    {
        await using DashboardApp app = await DashboardApp.StartAsync(_cluster.Client, static options => options.MaxStreams = 1);
        await foreach ((string type, _) in app.ReadEventsAsync("api/live"))
        {
            Assert.Contains(type, (string[])["alive", "state"]);
            ApiResult second = await app.GetAsync("api/live");
            Assert.Equal(503, second.Status);
            Assert.Contains("the limit is 1 streams", second.Error, StringComparison.Ordinal);
            break;
        }
    }
}
