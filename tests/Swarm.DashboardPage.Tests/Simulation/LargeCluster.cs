// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using PuppeteerSharp;
using Swarm.Client;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests.Simulation;

/// <summary>
/// A shared fixture with a 50-node cluster, 2,000 simulated containers, the dashboard and a browser. Tests that make changes create their
/// own services.
/// </summary>
[CollectionDefinition(Name)]
public sealed class LargeCluster : ICollectionFixture<LargeCluster>, IAsyncLifetime
{
    /// <summary>The name of the test collection.</summary>
    public const string Name = "large cluster";

    private const int Managers = 3;
    private const string Nobody = "nobody";

    private static readonly ServiceWaitOptions Wait = new() { Timeout = TestLimits.Hang };

    private TestCluster _cluster = null!;
    private WebApplication _site = null!;

    internal SimulatedContainers Containers { get; } = new();

    internal Chromium Browser { get; } = new();

    internal SwarmClient Client => _cluster.Client;

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions
            {
                Managers = Managers,
                Workers = Shop.Nodes - Managers,
                Executors = _ => [Containers],
            }
        );
        await Client.SetHeartbeatPeriodAsync(Heartbeats.LongPeriod);
        List<ServiceHandle> services = [];
        foreach (ServiceBuilder service in Shop.Services)
        {
            services.Add(await Client.Services.CreateAsync(service));
        }

        foreach (ServiceHandle service in services)
        {
            await service.WaitAsync(Wait);
        }

        foreach (ServiceBuilder service in Shop.Problems)
        {
            await Client.Services.CreateAsync(service);
        }

        _site = CreateSite(Client);
        await _site.StartAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await Browser.DisposeAsync();
        await _site.DisposeAsync();
        await _cluster.DisposeAsync();
    }

    /// <summary>Opens the dashboard.</summary>
    /// <param name="hash">The route, for example <c>/services</c>.</param>
    /// <param name="screen">The viewport. Defaults to <see cref="Screens.Laptop"/>.</param>
    /// <param name="isDark">Whether the user prefers a dark color scheme.</param>
    /// <param name="isReadOnly">Whether the user has read-only access.</param>
    internal async Task<Tab> OpenAsync(string hash = "/", ViewPortOptions? screen = null, bool isDark = false, bool isReadOnly = false)
    {
        Tab tab = await Tab.OpenAsync(Browser, $"{_site.Urls.Single()}/{(isReadOnly ? "view" : "swarm")}/#{hash}", screen, isDark);
        await tab.SeeAsync("h1");
        return tab;
    }

    /// <summary>Creates a service, waits until its tasks are running, and returns it with the route of its page.</summary>
    internal async Task<(ServiceHandle Service, string Page)> CreateAsync(ServiceBuilder spec)
    {
        ServiceHandle service = await Client.Services.CreateAsync(spec);
        await service.WaitAsync(Wait);
        return (service, $"/services/{service.Id}");
    }

    /// <summary>Gets the route of a node's page.</summary>
    internal async Task<string> FindNodeAsync(string name) => $"/nodes/{(await Client.Nodes.ResolveAsync(name)).Id}";

    /// <summary>Gets the route of a service's page.</summary>
    internal async Task<string> FindServiceAsync(string name) => $"/services/{(await Client.Services.ResolveAsync(name)).Id}";

    private static WebApplication CreateSite(SwarmClient client)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.AddSingleton(client);
        builder.Services.AddAuthorization(static options =>
            options.AddPolicy(Nobody, static policy => policy.RequireAssertion(static _ => false))
        );
        WebApplication site = builder.Build();

        // The tests have no registry.
        site.MapSwarmDashboard("/swarm", static options => options.RegistryTimeout = TimeSpan.FromMilliseconds(1)).AllowAnonymous();
        site.MapSwarmDashboard("/view", static options => options.ChangePolicy = Nobody).AllowAnonymous();
        return site;
    }
}
