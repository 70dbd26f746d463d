// SPDX-License-Identifier: Apache-2.0
using PuppeteerSharp;

namespace Swarm.DashboardPage.Tests.Browsing;

/// <summary>The viewports that the dashboard must support.</summary>
internal static class Screens
{
    public static ViewPortOptions Laptop => new() { Width = 1440, Height = 900 };

    public static ViewPortOptions Phone =>
        new()
        {
            Width = 390,
            Height = 844,
            IsMobile = true,
            HasTouch = true,
            DeviceScaleFactor = 2,
        };
}
