// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>Takes screenshots of an application's dashboard.</summary>
public sealed class ApplicationPictureTests(FaultyShop shop) : IClassFixture<FaultyShop>
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task FirstPage_WithLightAndDarkColors_IsPictured(bool isDark)
    {
        await shop.AddPastAsync();
        await using Tab tab = await shop.OpenAsync(screen: new() { Width = 1440, Height = 1040 }, isDark: isDark);
        await tab.ShowAsync("");
        await PictureTests.SaveAsync(tab, isDark ? "application-dark" : "application");
    }
}
