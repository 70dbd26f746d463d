// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Login;
using Swarm.Dashboard.Tests.Support;
using Swarm.Testing;

namespace Swarm.Dashboard.Tests;

/// <summary>Signs in with a client file while most managers are down, which is exactly when people need the dashboard.</summary>
[Level(TestLevel.Long)]
public sealed class LostMajorityTests
{
    [Fact]
    public async Task Page_ShowsAStaleRead_AndSaysSo()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(managers: 3, workers: 0);
        string service = (await cluster.Client.Services.CreateAsync(TestWorkload.Service("web", 1))).Id;
        await cluster.Client.Clients.CreateAsync("alice", cancellationToken: TestContext.Current.CancellationToken);
        ClientInfo alice = Assert.Single(await cluster.Client.Clients.ListAsync(TestContext.Current.CancellationToken));
        SwarmClient remaining = cluster.Nodes[0].Node!.Client;
        var links = new SwarmDashboardLinks(new Uri("http://127.0.0.1:4280/"));
        await using DashboardApp app = await DashboardApp.StartAsync(
            remaining,
            services =>
            {
                services.AddSwarmDashboardLogin(links);
                services.AddDataProtection().UseEphemeralDataProtectionProvider();
            },
            static web => web.MapSwarmDashboard()
        );
        await cluster.KillAsync(cluster.Nodes[1]);
        await cluster.KillAsync(cluster.Nodes[2]);

        string code = links.Create(new LinkPermissions(IsReadOnly: false, alice.Id)).Address.Fragment[1..];
        ApiResult login = await app.SendAsync(HttpMethod.Post, "login", $$"""{"code":"{{code}}"}""");
        (string, string) session = ("Swarm-Session", login.GetText("accessToken"));
        ApiResult details = await app.SendAsync(HttpMethod.Get, $"api/services/{service}", null, session);

        Assert.Equal((200, 200), (login.Status, details.Status));
        var page = new PageModel();
        await foreach ((string type, JsonElement data) in app.ReadEventsAsync("api/live", session))
        {
            ClusterState? state = type == "state" ? data.Deserialize(DashboardJson.Default.ClusterState) : null;
            if (state is not null)
            {
                page.Apply(state);
            }

            // The last part of the state has arrived.
            if (state is { Problem: { } problem, CurrentAt: not null } && page.Get<ServiceRow>().Any() && page.Get<NodeRow>().Count() == 3)
            {
                Assert.Contains("the cluster has had no leader since at least", problem, StringComparison.Ordinal);
                Assert.Equal("web", Assert.Single(page.Get<ServiceRow>()).Name);
                break;
            }
        }

        ApiResult change = await app.SendAsync(
            HttpMethod.Post,
            "api/actions/preview",
            $$"""{"kind":"scale","id":"{{service}}","replicas":2}""",
            session
        );
        Assert.Equal(503, change.Status);
    }
}
