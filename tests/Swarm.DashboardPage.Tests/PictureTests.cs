// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>
/// Takes the screenshots for the documentation. <c>eng/docs/dashboard-pictures.sh</c> copies them to <c>docs/pictures</c>.
/// </summary>
[Collection(LargeCluster.Name)]
public sealed class PictureTests(LargeCluster cluster)
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Cluster_WithLightAndDarkColors_IsPictured(bool isDark)
    {
        await using Tab tab = await cluster.OpenAsync(isDark: isDark);
        await tab.SeeAsync(".node .meter");
        await SaveAsync(tab, isDark ? "cluster-dark" : "cluster");
    }

    [Fact]
    public async Task Cluster_OnAPhone_IsPictured()
    {
        await using Tab tab = await cluster.OpenAsync(screen: Screens.Phone);
        await tab.SeeAsync(".node .meter");
        await SaveAsync(tab, "phone");
    }

    [Fact]
    public async Task WaitingTask_WithItsReasons_IsPictured()
    {
        await using Tab tab = await cluster.OpenAsync(await cluster.FindServiceAsync("forecast"));
        await tab.SeeAsync(".story li", "other nodes");
        await SaveAsync(tab, "waiting");
    }

    [Fact]
    public async Task Drain_WithItsEffects_IsPictured()
    {
        await using Tab tab = await cluster.OpenAsync(await cluster.FindNodeAsync("node-12"));
        await tab.ClickAsync(".actions button", "Drain");
        await tab.SeeAsync("dialog .effects");
        await SaveAsync(tab, "drain");
    }

    [Fact]
    public async Task Update_InProgress_IsPictured()
    {
        string page = await cluster.FindServiceAsync("shop_api");
        ServiceHandle api = await cluster.Client.Services.EditAsync(
            page[(page.LastIndexOf('/') + 1)..],
            static spec => spec.Task.Container.Image = "shop/api:4.3",
            TestContext.Current.CancellationToken
        );
        await using Tab tab = await cluster.OpenAsync(page);
        await tab.WaitAsync(
            "a quarter of the tasks is updated",
            "Number(document.querySelector('[aria-label=Progress]')?.textContent.match(/(\\d+) of 240 tasks have the new settings/)?.[1]) >= 60"
        );
        await SaveAsync(tab, "update");
        await api.WaitAsync(new ServiceWaitOptions { Timeout = TestLimits.Hang });
    }

    [Fact]
    public async Task Logs_OfAllNodes_ArePictured()
    {
        (ServiceHandle service, string page) = await cluster.CreateAsync(ServiceBuilder.Replicated("orders", 8).Image("shop/orders:3.4"));
        await using Tab tab = await cluster.OpenAsync(page + "/logs");
        int number = 1000;
        for (int i = 0; i < 4; i++)
        {
            foreach (SimulatedContainer container in cluster.Containers.OfService(service.Id))
            {
                container.Write($"\e[32mINFO\e[0m order {++number} paid, {number * 7 % 90} ms");
            }
        }

        await tab.SeeAsync(".log > div", $"order {number} paid");
        await SaveAsync(tab, "logs");
        await service.RemoveAsync(cancellationToken: TestContext.Current.CancellationToken);
    }

    internal static async Task SaveAsync(Tab tab, string name)
    {
        string file = Path.Combine(Tool.Root, "artifacts", "dashboard", $"dashboard-{name}.png");
        await tab.SaveAsync(file);

        Assert.Empty(tab.Errors);
        Assert.True(new FileInfo(file).Length > 10_000, $"{file} is nearly empty");
    }
}
