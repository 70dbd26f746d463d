// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Finds and corrects problems of the work inside applications.</summary>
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

        await tab.SeeAsync(".notices .bad", "no host has this work");
        await tab.SeeAsync(".notices .bad", "2 failed jobs");
        await tab.ClickAsync(".notices a", "mail");
        await tab.SeeAsync("[aria-label=Failed]", "<b>no server</b>");
        await tab.SeeAsync("[aria-label=Waiting]", "100 of 119 are shown");
        await tab.SeeNoneAsync("button", "Run now");
        Assert.Empty(await tab.FindBarriersAsync());

        await tab.ClickAsync("[aria-label='Delete refund-1']");
        await tab.ClickAsync(Confirm, "Delete");
        await tab.SeeNoneAsync("td", "refund-1");
        await tab.ClickAsync("button", "Retry all failed");
        await tab.ClickAsync(Confirm, "Retry all");
        await tab.SeeNoneAsync("[aria-label=Failed]");
        await tab.FillAsync("main input", "refund-2\n");
        await tab.SeeAsync("[aria-label=Waiting]", "refund-2");

        await tab.ClickAsync("nav a", "Work");
        await tab.SeeAsync("td a", "locks");
        await tab.SeeNoneAsync("td", "failed job");
        await tab.ClickAsync("td a", "locks");
        await tab.SeeAsync("[aria-label=Held] a", "node-1");

        await tab.ClickAsync("nav a", "Cluster");
        await tab.SeeAsync(".notices", "report");
        await tab.SeeNoneAsync(".notices", "mail");
        await tab.ClickAsync(".overview a", "report");
        await tab.SeeAsync(".facts", "missed");
        await tab.ClickAsync("button", "Run now");
        await tab.SeeAsync("dialog .notices", "Nothing starts until a host has this queue.");
        await tab.ClickAsync(Confirm, "Run now");
        await tab.SeeAsync("[aria-label=Waiting]");
        Assert.Empty(tab.Errors);

        await using Tab phone = await Tab.OpenAsync(browser, $"{site.Urls.Single()}/#/work", Screens.Phone);
        await phone.SeeAsync("td a", "mail");
        Assert.Equal(Screens.Phone.Width, await phone.RunAsync<int>("() => Math.max(innerWidth, document.documentElement.scrollWidth)"));
    }
}
