// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Diagnoses and fixes problems with application work.</summary>
[Level(TestLevel.Smoke)]
public sealed class WorkPageTests
{
    private const string Confirm = "dialog button[type=submit]";

    [Fact]
    public async Task Work_WithProblems_IsOnTheFirstPage_AndAnOperatorControlsIt()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(managers: 1, workers: 0);
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>().AddSingleton(await SampleWork.AddAsync(cluster));
        await using WebApplication site = builder.Build();
        site.MapSwarmDashboard("").AllowAnonymous();
        await site.StartAsync();
        await using var browser = new Chromium();
        await using Tab tab = await Tab.OpenAsync(browser, site.Urls.Single());

        await tab.SeeAsync(".notices .bad", "not registered on any host");
        await tab.ClickAsync("[aria-label='Failed: 2']");
        await tab.SeeAsync("[aria-label=Failed]", "<b>no server</b>");
        await tab.ClickAsync("[aria-label='Select refund-1']");
        await tab.ClickAsync("button", "Delete 1 selected");
        await tab.ClickAsync(Confirm, "Delete");
        await tab.SeeNoneAsync("td", "refund-1");
        await tab.ClickAsync("button", "Retry all failed");
        await tab.ClickAsync(Confirm, "Retry");
        await tab.SeeAsync("[aria-label=Failed]", "No jobs in this state.");

        await tab.ClickAsync("nav a", "Keys");
        await tab.ClickAsync("td a", "locks");
        await tab.SeeAsync("[aria-label=Held] a", "node-1");
        Assert.Empty(await tab.FindBarriersAsync());

        await tab.ClickAsync("nav a", "Schedules");
        await tab.ClickAsync("td a", "report");
        await tab.ClickAsync("button", "Run now");
        await tab.SeeAsync("dialog .notices", "Nothing will start until a host registers this job kind.");
        await tab.ClickAsync(Confirm, "Run now");
        await tab.ClickAsync("nav a", "Queues");
        await tab.SeeAsync("[aria-label='Waiting: 1']");
        await tab.ClickAsync("[aria-label='Pause queue mail']");
        await tab.ClickAsync(Confirm, "Pause");
        await tab.SeeAsync("[aria-label='Job kinds']", "queue paused");

        // A cluster that runs containers still shows the container pages.
        await tab.SeeNoneAsync("nav a", "Stacks");
        await cluster.Client.Services.CreateAsync(ServiceBuilder.Replicated("web", 0).Image("web").Build());
        await tab.ClickAsync("nav a", "Cluster");
        await tab.SeeAsync(".notices", "report");
        await tab.ClickAsync("nav a", "Work");
        await tab.SeeAsync("[aria-label='Job kinds']", "mail");
        Assert.Empty(tab.Errors);
    }
}
