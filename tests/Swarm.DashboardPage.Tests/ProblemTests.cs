// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>Uses the dashboard to diagnose failing services.</summary>
[Collection(LargeCluster.Name)]
public sealed class ProblemTests(LargeCluster cluster)
{
    [Fact]
    public async Task WaitingTask_IsExplained()
    {
        await using Tab tab = await cluster.OpenAsync();
        await tab.ClickAsync(".notices a", "forecast");

        await tab.SeeAsync("h1", "forecast");
        await tab.SeeAsync(".story", "none of the 50 nodes can run it");
        await tab.SeeAsync(".story li", "64 GiB of memory needed");
        await tab.SeeAsync(".story li", "47 other nodes");
    }

    [Fact]
    public async Task FailingTask_IsExplained_AndItsOutputIsOneClickAway()
    {
        await using Tab tab = await cluster.OpenAsync(await cluster.FindServiceAsync("billing"));
        await tab.SeeAsync(".story li", "non-zero exit (3)");
        await tab.ClickAsync(".story a", "Output");

        await tab.SeeAsync(".log .stderr", "ERROR cannot connect to the database");
        await tab.SeeAsync(".log .color-1", "ERROR");
    }

    [Fact]
    public async Task Logs_OfAllNodes_AreOneStream()
    {
        (ServiceHandle service, string page) = await cluster.CreateAsync(ServiceBuilder.Replicated("talker", 3).Image("shop/talker:1"));
        await using Tab tab = await cluster.OpenAsync(page + "/logs");
        await tab.WaitAsync("the earlier lines of all tasks are visible", "document.querySelectorAll('.log > div').length === 6");

        int number = 0;
        foreach (SimulatedContainer container in cluster.Containers.OfService(service.Id))
        {
            container.Write($"order {++number} is complete");
        }

        await tab.SeeAsync(".log > div", "order 1 is complete");
        await tab.SeeAsync(".log > div", "order 2 is complete");
        await tab.SeeAsync(".log > div", "order 3 is complete");
        string[] times = await tab.RunAsync<string[]>("() => [...document.querySelectorAll('.log time')].map(time => time.textContent)");
        Assert.Equal(times.Order(StringComparer.Ordinal), times);

        await tab.FillAsync("input[type=search].grow", "order 2");
        await tab.SeeNoneAsync(".log > div", "order 3");
        await tab.SeeAsync(".log mark", "order 2");
        Assert.Empty(tab.Errors);
        await service.RemoveAsync(cancellationToken: TestContext.Current.CancellationToken);
    }
}
