// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.Jobs.Tests;

/// <summary>Tests a lock that is never disposed, in simulated time.</summary>
public sealed class AbandonedLockTests
{
    [Fact]
    public void Lock_StaysHeld_AndIsReported_UntilAnOperatorRevokesIt()
    {
        using ClaimWorld world = new ClaimWorld().Start(hosts: 1);
        IClusterLock used = world.Call(0, static c => c.Locks.AcquireAsync("used"));
        world.Call(0, static async c => (await c.Locks.AcquireAsync("forgotten")).FencingToken);
        world.RunFor(1);

        GC.Collect();
        world.RunFor(15);

        Assert.StartsWith("the lock 'forgotten' was never disposed", world.Machines[0].Health.Description, StringComparison.Ordinal);
        Assert.Equal(1, world.Logged("was never disposed"));
        Assert.Null(world.Call(0, static c => c.Locks.TryAcquireAsync("forgotten")));
        world.Call(0, static c => c.Node.Client.Work.RevokeAsync("locks", "forgotten"));
        world.RunFor(5);
        Assert.Equal((HealthStatus.Healthy, true), (world.Machines[0].Health.Status, used.IsHeld));
    }
}
