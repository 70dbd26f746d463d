// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.DashboardPage.Tests.Browsing;

namespace Swarm.DashboardPage.Tests;

/// <summary>A dashboard for one test's cluster, with a browser.</summary>
internal sealed class ClusterSite(WebApplication site) : IAsyncDisposable
{
    /// <summary>Selects the button that confirms an action.</summary>
    public const string Confirm = "dialog button[type=submit]";

    private readonly Chromium _browser = new();

    public static async Task<ClusterSite> StartAsync(SwarmClient client)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>().AddSingleton(client);
        WebApplication site = builder.Build();
        site.MapSwarmDashboard("").AllowAnonymous();
        await site.StartAsync();
        return new ClusterSite(site);
    }

    public Task<Tab> OpenAsync(string page = "") => Tab.OpenAsync(_browser, $"{site.Urls.Single()}/#/{page}");

    public async ValueTask DisposeAsync()
    {
        await _browser.DisposeAsync();
        await site.DisposeAsync();
    }
}
