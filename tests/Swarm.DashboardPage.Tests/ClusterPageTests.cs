// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>Tests the cluster overview with a large cluster.</summary>
[Collection(LargeCluster.Name)]
public sealed class ClusterPageTests(LargeCluster cluster)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Picture_Of50NodesWith2000Tasks_IsReadable()
    {
        await using Tab tab = await cluster.OpenAsync();
        await tab.SeeAsync("p", $"All {Shop.Nodes} nodes are ready.");
        await tab.WaitAsync("each node has a card", $"document.querySelectorAll('.node[data-node]').length === {Shop.Nodes}");
        await tab.WaitAsync("each task has a square", $"document.querySelectorAll('.node[data-node] .cell').length >= {Shop.Tasks}");

        double[] sizes = await tab.RunAsync<double[]>(
            """
            () => {
              const names = [...document.querySelectorAll('.node[data-node] a')];
              return [
                Math.min(...[...document.querySelectorAll('.cell')].map(cell => cell.offsetWidth)),
                names.filter(name => name.scrollWidth > name.clientWidth).length,
                document.querySelector('.nodes').offsetHeight / innerHeight,
                document.documentElement.scrollWidth - document.documentElement.clientWidth,
              ];
            }
            """
        );
        Assert.True(sizes[0] >= 7, $"a square has {sizes[0]} pixels");
        Assert.True(sizes[1] == 0, $"{sizes[1]} names are cut off");
        Assert.True(
            sizes[2] < 0.8,
            $"the picture needs {sizes[2]:0.0} of the height of the window, so the user cannot see all nodes at once"
        );
        Assert.True(sizes[3] == 0, $"the page is {sizes[3]} pixels too wide");
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Cluster_Changes_PageFollowsWithoutReloading()
    {
        (ServiceHandle service, _) = await cluster.CreateAsync(ServiceBuilder.Replicated("live").Image("shop/live:1"));
        await using Tab tab = await cluster.OpenAsync();
        await tab.RunAsync<bool>("() => window.isSamePage = true");
        await SeeAsync("1 / 1");

        await service.UpdateAsync(static spec => ServiceBuilder.From(spec).Replicas(3), Cancellation);
        await SeeAsync("3 / 3");
        cluster.Containers.OfService(service.Id).First().Stop(1);
        await SeeAsync("2 / 3");
        await SeeAsync("3 / 3");
        await service.RemoveAsync(cancellationToken: Cancellation);
        await tab.SeeNoneAsync(".service-list button", "live");

        Assert.True(await tab.RunAsync<bool>("() => window.isSamePage === true"));
        Assert.Empty(tab.Errors);

        Task SeeAsync(string tasks) => tab.SeeAsync(".service-list button[title='live']", tasks);
    }

    [Fact]
    public async Task Service_Selected_PictureShowsItsTasks()
    {
        await using Tab tab = await cluster.OpenAsync();
        await tab.ClickAsync(".service-list button", "shop_queue");

        await tab.SeeAsync(".selection", "shop_queue: 12 of 12 tasks are running");
        await tab.WaitAsync(
            "only the tasks of the service are clear",
            "[...document.querySelectorAll('.cell')].filter(cell => getComputedStyle(cell).opacity === '1').length === 12"
        );
        await tab.ClickAsync(".selection button", "Show all tasks");
        await tab.WaitAsync(
            "all tasks are clear",
            "[...document.querySelectorAll('.cell')].every(cell => getComputedStyle(cell).opacity === '1')"
        );
    }

    [Fact]
    public async Task Keyboard_FindsServicesAndMovesBetweenNodes()
    {
        await using Tab tab = await cluster.OpenAsync();
        await tab.SeeAsync(".node a", "node-2");
        await tab.RunAsync<bool>("() => { document.querySelector('.node[data-node] a').focus(); return true; }");
        await tab.PressAsync("ArrowRight");
        Assert.Equal("node-2", await tab.RunAsync<string>("() => document.activeElement.title"));

        await tab.PressAsync("/");
        await tab.TypeAsync("shop_ca");
        await tab.SeeAsync("#found li[aria-selected=true]", "shop_cache");
        await tab.PressAsync("ArrowDown");
        await tab.SeeAsync("#found li[aria-selected=true]", "shop_cart");
        await tab.PressAsync("Enter");

        await tab.SeeAsync("h1", "shop_cart");
        await tab.WaitAsync("the title has the focus", "document.activeElement.tagName === 'H1'");
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task ReadOnlyUser_SeesNoChanges()
    {
        await using Tab tab = await cluster.OpenAsync(await cluster.FindServiceAsync("shop_web"), isReadOnly: true);

        await tab.SeeAsync(".badge", "read-only");
        await tab.SeeAsync("h2", "Tasks");
        await tab.SeeNoneAsync("button", "Scale");
    }
}
