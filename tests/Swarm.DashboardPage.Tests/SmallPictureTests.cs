// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>Takes screenshots of a six-node cluster.</summary>
[Collection(SmallCluster.Name)]
public sealed class SmallPictureTests(SmallCluster cluster)
{
    [Theory]
    [InlineData("overview", "/", ".node .meter")]
    [InlineData("stack", "/stacks/shop", "td.number span")]
    [InlineData("changes", "/changes", "td")]
    public async Task Page_WithSixNodes_IsPictured(string name, string page, string selector)
    {
        await using Tab tab = await cluster.OpenAsync(page, new() { Width = 1440, Height = 960 });
        await tab.SeeAsync(selector);
        await PictureTests.SaveAsync(tab, name);
    }
}
