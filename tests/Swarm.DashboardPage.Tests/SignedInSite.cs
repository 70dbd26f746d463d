// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>A browser, and a small cluster whose dashboard requires a sign-in link.</summary>
public sealed class SignedInSite : IAsyncLifetime
{
    private readonly List<WebApplication> _sites = [];
    private readonly SkippingTime _time = new();
    private TestCluster _cluster = null!;

    internal Chromium Browser { get; } = new();

    internal SwarmClient Client => _cluster.Client;

    internal Uri Address { get; private set; } = null!;

    /// <summary>Gets the dashboard's sign-in links.</summary>
    internal SwarmDashboardLinks Links { get; private set; } = null!;

    /// <summary>Gets the id of a running task.</summary>
    internal string TaskId { get; private set; } = "";

    public async ValueTask InitializeAsync()
    {
        _cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, Executors = static _ => [new SimulatedContainers()] }
        );
        ServiceHandle web = await Client.Services.CreateAsync(ServiceBuilder.Replicated("web", 1).Image("nginx:1.29"));
        await web.WaitAsync(new ServiceWaitOptions { Timeout = TestLimits.Hang });
        TaskId = (await Client.Tasks.ListAsync()).Single(static t => t.Status.State == Api.TaskState.Running).Id;
        Address = new Uri($"http://127.0.0.1:{TestPorts.Take()}/");
        Links = new SwarmDashboardLinks(Address, _time);
        await StartAsync(
            Address,
            services => services.AddSingleton<TimeProvider>(_time).AddSingleton(Client).AddSwarmDashboardLogin(Links),
            static app => app.MapSwarmDashboard("")
        );
    }

    public async ValueTask DisposeAsync()
    {
        await Browser.DisposeAsync();
        foreach (WebApplication site in _sites)
        {
            await site.DisposeAsync();
        }

        await _cluster.DisposeAsync();
    }

    /// <summary>Moves the dashboard's clock ahead.</summary>
    internal void Skip(TimeSpan time) => _time.Skipped += time;

    /// <summary>Starts another web server on this machine.</summary>
    internal async Task StartAsync(Uri address, Action<IServiceCollection> addServices, Action<WebApplication> map)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.UseKestrelHttpsConfiguration();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls(address.GetLeftPart(UriPartial.Authority));
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        addServices(builder.Services);
        WebApplication site = builder.Build();
        _sites.Add(site);
        map(site);
        await site.StartAsync();
    }

    private sealed class SkippingTime : TimeProvider
    {
        public TimeSpan Skipped { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Skipped;

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Skipped.TotalSeconds * TimestampFrequency);
    }
}
