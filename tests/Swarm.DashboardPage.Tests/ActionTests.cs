// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>Changes services and nodes through the dashboard, which previews the effect of each change.</summary>
[Collection(LargeCluster.Name)]
public sealed class ActionTests(LargeCluster cluster)
{
    private const string Confirm = "dialog button[type=submit]";

    [Fact]
    [Level(TestLevel.Smoke)]
    public async Task Scale_ShowsWhatWillHappen_ThenScales()
    {
        (ServiceHandle service, string page) = await cluster.CreateAsync(ServiceBuilder.Replicated("scaled", 2).Image("shop/scaled:1"));
        await using Tab tab = await cluster.OpenAsync(page);
        await tab.ClickAsync(".actions button", "Scale");
        await tab.SeeAsync("dialog", "scaled is already scaled to 2 tasks");

        await tab.FillAsync("dialog input", "4");
        await tab.SeeAsync("dialog .effects", "Starts 2 tasks");
        await tab.ClickAsync(Confirm, "Scale to 4");

        await tab.SeeAsync(".toasts", "Scaling scaled to 4 tasks.");
        await tab.SeeAsync("[aria-label=Progress]", "4 of 4 tasks are running");
        Assert.Empty(tab.Errors);
        await RemoveAsync(service);
    }

    [Fact]
    public async Task Change_AfterTheServiceChanged_ShowsTheNewEffectsFirst()
    {
        (ServiceHandle service, string page) = await cluster.CreateAsync(
            ServiceBuilder.Replicated("contested", 1).Image("shop/contested:1")
        );
        await using Tab tab = await cluster.OpenAsync(page);
        await tab.ClickAsync(".actions button", "Scale");
        await tab.FillAsync("dialog input", "3");
        await tab.SeeAsync("dialog .effects", "Starts 2 tasks");

        await service.UpdateAsync(static spec => ServiceBuilder.From(spec).Replicas(2), TestContext.Current.CancellationToken);
        await tab.ClickAsync(Confirm, "Scale to 3");
        await tab.SeeAsync("dialog .error");
        await tab.SeeAsync("dialog .effects", "Starts 1 task");
        await tab.ClickAsync(Confirm, "Scale to 3");

        await tab.SeeAsync("[aria-label=Progress]", "3 of 3 tasks are running");
        await RemoveAsync(service);
    }

    [Fact]
    public async Task Image_Updated_HistoryShowsItAndReturnsToIt()
    {
        (ServiceHandle service, string page) = await cluster.CreateAsync(ServiceBuilder.Replicated("updated", 3).Image("shop/updated:1"));
        await using Tab tab = await cluster.OpenAsync(page);
        await tab.ClickAsync(".actions button", "Change image");
        await tab.FillAsync("dialog input", "shop/updated:2");
        await tab.SeeAsync("dialog .effects", "Replaces 3 tasks");
        await tab.ClickAsync(Confirm);
        await tab.SeeAsync(".facts", "shop/updated:2");

        await tab.ClickAsync(".subtabs a", "History");
        await tab.SeeAsync(".timeline .now", "shop/updated:2");
        await tab.ClickAsync(".timeline button", "Roll back to this revision");
        await tab.ClickAsync(Confirm, "Roll back");
        await tab.SeeAsync(".timeline .now", "Revision 1");
        await tab.ClickAsync(".subtabs a", "Tasks");
        await tab.SeeAsync(".facts", "shop/updated:1");
        Assert.Empty(tab.Errors);
        await RemoveAsync(service);
    }

    [Fact]
    public async Task Node_Drained_TasksMove_UntilItIsActivated()
    {
        await using Tab tab = await cluster.OpenAsync(await cluster.FindNodeAsync($"node-{Shop.Nodes}"));
        await tab.ClickAsync(".actions button", "Drain");
        await tab.SeeAsync("dialog .effects", "move to");
        await tab.ClickAsync(Confirm, "Drain");
        await tab.WaitAsync("all tasks have stopped", HasTitle("0 tasks"));
        await tab.SeeAsync(".heading .state", "drained");

        await tab.ClickAsync(".actions button", "Activate");
        await tab.ClickAsync(Confirm, "Activate");
        await tab.SeeAsync(".heading .state", "ready");
        await tab.WaitAsync("the tasks of global services are back", HasTitle("3 tasks"));
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Node_PromotedAndDemoted_ShowsTheEffectsFirst()
    {
        await using Tab tab = await cluster.OpenAsync(await cluster.FindNodeAsync($"node-{Shop.Nodes - 1}"));
        await tab.ClickAsync(".actions button", "Promote");
        await tab.SeeAsync("dialog .effects", "can become the leader");
        await tab.SeeAsync("dialog .notices", "Use an odd number of managers");
        await tab.ClickAsync(Confirm, "Promote");
        await tab.WaitAsync("the node is a manager", HasRole("manager"));

        await tab.ClickAsync(".actions button", "Demote");
        await tab.SeeAsync("dialog .effects", "no longer store the cluster state");
        await tab.ClickAsync(Confirm, "Demote");
        await tab.WaitAsync("the node is a worker", HasRole("worker"));
        Assert.Empty(tab.Errors);
    }

    // While the role changes, the page shows both roles.
    private static string HasRole(string role) => $"document.querySelector('.facts dd')?.textContent === '{role}'";

    // "10 tasks" contains "0 tasks".
    private static string HasTitle(string text) => $"[...document.querySelectorAll('h2')].some(title => title.textContent === '{text}')";

    private static Task RemoveAsync(ServiceHandle service) => service.RemoveAsync(cancellationToken: TestContext.Current.CancellationToken);
}
