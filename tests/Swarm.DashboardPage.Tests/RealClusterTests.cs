// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;

namespace Swarm.DashboardPage.Tests;

/// <summary>Tests <c>swarmd --dashboard</c>, with real processes as tasks.</summary>
[Level(TestLevel.Smoke)]
public sealed class RealClusterTests
{
    [Fact]
    public async Task Link_OpensThePage_WithMeasurementsAndAShellOnAnotherNode()
    {
        string[] processes = ["--executor", "process", "--process-user", Environment.UserName];
        string address = $"127.0.0.1:{ProcessCluster.FreePort()}";
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 1, node =>
            node == "node-1" ? [.. processes, "--dashboard", address] : processes
        );
        await using var browser = new Chromium();
        (await cluster.CreateSleeperAsync("web", 1, "--constraint", "node.hostname==node-2")).Succeeded();
        string link = (await cluster.CtlAsync("dashboard", "login")).Succeeded().Output.Trim();

        await using Tab tab = await Tab.OpenAsync(browser, link);
        await tab.ClickAsync("nav a", "Services");
        await tab.ClickAsync("td a", "web");
        await tab.SeeAsync("[aria-label=Progress]", "1 of 1 task");
        await tab.SeeAsync("figcaption", "Memory: ");
        await tab.SeeAsync(".actions button", "Restart");
        await tab.SeeNoneAsync(".actions button", "Change image");

        await tab.ClickAsync("td a", "web.1");
        await tab.ClickAsync(".subtabs a", "Shell");
        await tab.SeeAsync("[role=status]", "Connected");
        await tab.TypeAsync("echo answer $((6 * 7))\n");
        await tab.SeeAsync(".xterm-rows", "answer 42");
        await tab.TypeAsync("exit 5\n");
        await tab.SeeAsync("[role=status]", "The shell exited with code 5.");
        Assert.Empty(tab.Errors);

        // A signed-in user who follows a link from another site also lands here. The fragment then holds a route instead of a code.
        await using Tab other = await Tab.OpenAsync(browser, $"http://{address}/login#/services");
        await other.SeeAsync("h1", "Services");
    }
}
