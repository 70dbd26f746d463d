// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>Covers an operator's everyday tasks on a six-node cluster.</summary>
[Collection(SmallCluster.Name)]
public sealed class DailyWorkTests(SmallCluster cluster)
{
    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task FirstPage_WithSixNodes_ShowsTheDay()
    {
        await using Tab tab = await cluster.OpenAsync("/");

        await tab.WaitAsync("each chart has a gap", "document.querySelectorAll('.load polyline').length === 4");
        await tab.SeeAsync(".load figcaption", "of 48 now");
        foreach (
            string text in (string[])["cluster CA", "client ci", "shop.example.com", "backup", "19 → 12 tasks", "ana (dashboard on node-"]
        )
        {
            await tab.SeeAsync(".overview li", text);
        }

        Assert.Equal("", string.Join('\n', await tab.FindBarriersAsync()));
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task WaitingTasks_WithTheSameReason_AreExplainedOnce()
    {
        await using Tab tab = await cluster.OpenAsync("/services/reports_forecast");

        await tab.SeeAsync(".story p", "and 5 other tasks: each is waiting because none of the 6 nodes can run it");
        await tab.SeeAsync("td", "reports_forecast.1 and 7 other tasks");
        await tab.WaitAsync("there is one story and one row", "document.querySelectorAll('.story > li, tbody tr').length === 2");
    }

    [Fact]
    public async Task OtherPages_OnAPhone_ShowTheirObjectsWithoutBarriers()
    {
        await using Tab tab = await cluster.OpenAsync("/stacks", Screens.Phone, isDark: true);
        (string Selector, string Link, string Text)[] steps =
        [
            ("td a", "shop", "shop_data"),
            (".tabs a", "More", "shop_admin"),
            (".subtabs a", "Secrets", "shop_api and shop_database"),
            (".subtabs a", "Volumes", "reports_files"),
            (".subtabs a", "Changes", "memory limit"),
        ];
        foreach ((string selector, string link, string text) in steps)
        {
            await tab.ClickAsync(selector, link);
            await tab.SeeAsync("h1", link == "More" ? "Networks" : link);
            await tab.SeeAsync("td", text);

            Assert.Equal("", string.Join('\n', await tab.FindBarriersAsync()));
            Assert.Equal(Screens.Phone.Width, await tab.RunAsync<int>("() => Math.max(innerWidth, document.documentElement.scrollWidth)"));
        }

        Assert.Empty(tab.Errors);
    }
}
