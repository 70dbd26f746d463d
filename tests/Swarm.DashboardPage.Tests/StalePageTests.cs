// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.Testing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Checks that a page which has stopped receiving updates says so, and says how old its data is.</summary>
public sealed class StalePageTests
{
    private const string Notice = ".stale-notice";

    [Fact]
    public async Task Manager_PausedOrKilled_ThePageIsStale()
    {
        string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1, node =>
            node == "node-1" ? ["--executor", "process", "--dashboard", address] : ["--executor", "process"]
        );
        await using var browser = new Chromium();
        await using Tab tab = await Tab.OpenAsync(browser, (await cluster.CtlAsync("dashboard", "login")).Succeeded().Output.Trim());
        await tab.SeeAsync(".heading", "All 2 nodes are ready");

        // The connection stays open, but is silent.
        cluster.ManagerProcess.Pause();
        try
        {
            await SeeStaleAsync(tab, "server is not responding");
        }
        finally
        {
            cluster.ManagerProcess.Resume();
        }

        await tab.SeeAsync(".connection", "Live");
        await tab.SeeNoneAsync(Notice);
        await tab.SeeAsync(".heading", "All 2 nodes are ready");

        await cluster.ManagerProcess.KillAsync();
        await SeeStaleAsync(tab, "server is not responding");
        Assert.Empty(await tab.FindBarriersAsync());
        await tab.ClickAsync("nav a", "Nodes");
        await tab.SeeAsync("td .state", "ready");
        Assert.Contains(
            "last known",
            await tab.RunAsync<string>("() => getComputedStyle(document.querySelector('td .state'), '::after').content"),
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Leader_Killed_ThePageShowsItsSuccessor_AndIsStaleOnceTheQuorumIsLost()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(managers: 3, workers: 0);
        TestClusterNode leader = cluster.Leader;
        TestClusterNode[] others = [.. cluster.Nodes.Where(node => node != leader)];
        await using ClusterSite site = await ClusterSite.StartAsync(others[0].Node!.Client);
        await using Tab tab = await site.OpenAsync();
        await tab.SeeAsync(".node:has(.badge.accent)", $"{leader.Name}, leader");

        await cluster.KillAsync(leader);
        await tab.SeeAsync(".node.bad", leader.Name);
        await tab.SeeAsync(".node:not(.bad) .badge", "leader");
        await tab.SeeAsync(".connection", "Live");

        await cluster.KillAsync(others[1]);
        await SeeStaleAsync(tab, "no leader");
        Assert.Empty(tab.Errors);
    }

    private static async Task SeeStaleAsync(Tab tab, string reason)
    {
        await tab.SeeAsync(Notice, reason);
        await tab.SeeAsync($"{Notice} time", " s ago");
        await tab.SeeAsync(".connection", "Stale");
        await tab.SeeAsync(".heading", "The current state is unknown");
        await tab.SeeNoneAsync(".heading", "are ready");
    }
}
