// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Client;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Inspects and removes runs, sandboxes and warm pools in the browser.</summary>
public sealed class SandboxPageTests
{
    private const string HostileId = "<img src=x onerror=alert(1)>/../?a#%";
    private const string Confirm = "dialog button[type=submit]";

    [Fact]
    public async Task Operator_FindsASandbox_ReadsItsLogs_AndRemovesIt()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 0, ConfigureNode = static node => node.UseFakeImage("lab:1", RunLabAsync) }
        );
        await cluster.Client.Sandboxes.SetPoolAsync(
            "warm",
            Sandbox.Image("lab:1").Label("course", "<b>101</b>").SuspendWhenIdle(TimeSpan.FromHours(1)),
            size: 1
        );
        Sandbox lab = await cluster.Client.Sandboxes.ClaimAsync("warm", HostileId);
        await lab.SnapshotAsync("<i>good</i>");
        await cluster.Client.RunAsync(RunBuilder.Image("missing:1"), new RunOptions { Id = new string('x', 256) });

        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>().AddSingleton(cluster.Client);
        await using WebApplication site = builder.Build();
        site.MapSwarmDashboard("").AllowAnonymous();
        await site.StartAsync();
        await using var browser = new Chromium();
        await using Tab tab = await Tab.OpenAsync(browser, site.Urls.Single());

        await tab.ClickAsync("nav a", "Sandboxes");
        await tab.SeeAsync("[aria-label='Warm pools']", "1 of 1 ready");
        await tab.SeeAsync("td .bad", "failed to start");
        await tab.SeeAsync("td", "it is in use");
        await tab.SeeAsync("td", "course=<b>101</b>");
        Assert.True(await tab.RunAsync<bool>("() => document.documentElement.scrollWidth <= innerWidth"));
        Assert.Empty(await tab.FindBarriersAsync());

        // The node and task pages handle a task without a service, and link back to its sandbox.
        await tab.ClickAsync("td a", "node-1");
        await tab.ClickAsync(".subtabs a", "Data");
        await tab.SeeAsync("[aria-label='Only on this node']", $"1 workspace: {HostileId}");
        await tab.SeeAsync("[aria-label='Snapshots']", "<i>good</i>");
        await tab.ClickAsync("button", "Measure");
        await tab.SeeAsync("[aria-label='Disk usage']", $"workspace {HostileId}");
        Assert.Empty(await tab.FindBarriersAsync());
        await tab.ClickAsync(".subtabs a", "Tasks");
        await tab.ClickAsync("td a", $"sandbox.{lab.TaskId}");
        await tab.SeeAsync(".story", "is running on node-1");
        await tab.ClickAsync(".facts a", "sandbox");
        await tab.SeeAsync("header", "1 of 1, newest first");
        await tab.ClickAsync("td a", "Logs");
        await tab.SeeAsync("h1", HostileId);
        await tab.SeeAsync("main", "lab is ready");

        await tab.ClickAsync("nav a", "Sandboxes");
        await tab.ClickAsync("[aria-label='Remove pool warm']");
        await tab.ClickAsync(Confirm, "Remove");
        await tab.SeeNoneAsync("[aria-label='Warm pools']");
        await tab.ClickAsync($"[aria-label='Remove {HostileId}']");
        await tab.SeeAsync("dialog h2", HostileId);
        await tab.ClickAsync(Confirm, "Remove");
        await tab.SeeNoneAsync("td", HostileId);
        Assert.Null(await cluster.Client.Sandboxes.FindAsync(HostileId));
        Assert.Empty(tab.Errors);
    }

    private static Task<int> RunLabAsync(FakeProcess process)
    {
        process.Write("lab is ready\n");
        return process.RunUntilKilledAsync();
    }
}
