// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>The number of seeds of long simulations. <c>./test.sh</c> without arguments runs a quarter of them. Other runs use all.</summary>
internal static class TestSeeds
{
    private static readonly bool Few = Environment.GetEnvironmentVariable("SWARM_FEW_SEEDS") == "yes";

    /// <summary>Gets the number of seeds for this run.</summary>
    public static int Of(int all) => Few ? all / 4 : all;
}
