// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Tests the node lifecycle with random sequences of calls, failures, restarts and manager decisions.</summary>
public sealed class NodeLifecycleModelTests
{
    private const int Orders = 20_000;
    private const int Steps = 80;

    [Fact]
    public void AnyOrder_EndsAsLastRequested()
    {
        for (ulong seed = 1; seed <= Orders; seed++)
        {
            var world = new NodeLifecycleWorld(seed);
            for (int step = 0; step < Steps; step++)
            {
                world.StepRandomly();
            }

            world.Settle();
            world.Check();
        }
    }
}
