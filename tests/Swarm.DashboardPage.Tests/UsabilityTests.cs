// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>Checks each dashboard page for accessibility, in light and dark mode, and on a phone.</summary>
[Collection(LargeCluster.Name)]
public sealed class UsabilityTests(LargeCluster cluster)
{
    private static readonly string[] Parts =
    [
        "/",
        "/services",
        "/nodes",
        "service forecast",
        "service shop_cart",
        "service shop_cart/history",
        "service shop_cart/logs",
        "node",
        "task",
    ];

    public static TheoryData<string, bool> PartsAndColors
    {
        get
        {
            var data = new TheoryData<string, bool>();
            foreach (string part in Parts)
            {
                data.Add(part, false);
                data.Add(part, true);
            }

            return data;
        }
    }

    public static TheoryData<string> AllParts => [.. Parts];

    [Theory]
    [MemberData(nameof(PartsAndColors))]
    public async Task Page_HasNoBarriers(string part, bool isDark)
    {
        await using Tab tab = await cluster.OpenAsync(await FindAsync(part), isDark: isDark);
        await tab.SeeAsync(".heading");

        string[] barriers = await tab.FindBarriersAsync();

        Assert.True(barriers.Length == 0, string.Join('\n', barriers));
    }

    [Theory]
    [MemberData(nameof(AllParts))]
    public async Task Page_OnAPhone_IsNotTooWide(string part)
    {
        await using Tab tab = await cluster.OpenAsync(await FindAsync(part), Screens.Phone);
        await tab.SeeAsync(".heading");

        // The browser zooms out if something is too wide.
        Assert.Equal(Screens.Phone.Width, await tab.RunAsync<int>("() => Math.max(innerWidth, document.documentElement.scrollWidth)"));
        Assert.Equal(
            Screens.Phone.Height,
            await tab.RunAsync<int>("() => Math.round(document.querySelector('nav.tabs').getBoundingClientRect().bottom)")
        );
        Assert.Empty(tab.Errors);
    }

    [Fact]
    public async Task Dialog_HasNoBarriers_AndReturnsTheFocus()
    {
        await using Tab tab = await cluster.OpenAsync(await cluster.FindServiceAsync("shop_cart"));
        await tab.ClickAsync(".actions button", "Restart");
        await tab.SeeAsync("dialog li", "Replaces 120 tasks");
        string[] barriers = await tab.FindBarriersAsync();
        await tab.PressAsync("Escape");

        await tab.WaitAsync("the button has the focus again", "document.activeElement.textContent === 'Restart'");
        Assert.True(barriers.Length == 0, string.Join('\n', barriers));
    }

    private async Task<string> FindAsync(string part)
    {
        string[] words = part.Split(' ');
        switch (words[0])
        {
            case "service":
                string[] names = words[1].Split('/');
                string address = await cluster.FindServiceAsync(names[0]);
                return names.Length > 1 ? $"{address}/{names[1]}" : address;
            case "node":
                return await cluster.FindNodeAsync("node-7");
            case "task":
                Service service = await cluster.Client.Services.ResolveAsync("shop_cart", TestContext.Current.CancellationToken);
                IReadOnlyList<ClusterTask> tasks = await cluster.Client.Tasks.ListAsync(
                    new ListTasksRequest.Types.Filters { ServiceIds = { service.Id }, DesiredStates = { TaskState.Running } },
                    TestContext.Current.CancellationToken
                );
                return $"/tasks/{tasks[0].Id}";
            default:
                return part;
        }
    }
}
