// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>The number of seeds of long simulations. <c>./test.sh</c> without arguments runs only some of them. Other runs use all.</summary>
internal static class TestSeeds
{
    private static readonly bool Few = Environment.GetEnvironmentVariable("SWARM_FEW_SEEDS") == "yes";

    /// <summary>Gets the number of seeds for this run.</summary>
    /// <param name="all">The complete number.</param>
    /// <param name="few">The number for the short run. Default: a quarter.</param>
    public static int Of(int all, int? few = null) => Few ? few ?? (all / 4) : all;
}
