// SPDX-License-Identifier: Apache-2.0
using PuppeteerSharp;

namespace Swarm.DashboardPage.Tests.Browsing;

/// <summary>The screens on which the page must be usable.</summary>
internal static class Screens
{
    /// <summary>Gets the window of a laptop.</summary>
    public static ViewPortOptions Laptop => new() { Width = 1440, Height = 900 };

    /// <summary>Gets a phone.</summary>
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
