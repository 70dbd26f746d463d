// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Jobs.Tests;

/// <summary>Tests leases on a high-latency network, in simulated time.</summary>
public sealed class SlowNetworkTests
{
    [Theory]
    [InlineData(150)]
    [InlineData(300)]
    public void RoundTrip_IsLongerThanAHeartbeatInterval_LocksStay_AndJobsRun(int milliseconds)
    {
        using ClaimWorld world = new ClaimWorld().Start();
        IClusterLock held = world.Call(0, static c => c.Locks.AcquireAsync("import"));

        world.Network.Options.MaxDelay = TimeSpan.FromMilliseconds(milliseconds / 2);
        world.Network.Options.MinDelay = world.Network.Options.MaxDelay;
        world.RunFor(20);

        Assert.False(held.Lost.IsCancellationRequested);
        Assert.All(world.Machines, static machine => Assert.True(machine.Program.Services.GetRequiredService<ClaimRunner>().HasLease));
        world.Call(1, static c => c.Jobs.EnqueueAsync(new Mail("ann")));
        world.Until(() => world.Mails.Count == 1);
    }
}
