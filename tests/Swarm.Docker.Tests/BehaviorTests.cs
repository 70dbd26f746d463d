// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Docker.Tests;

/// <summary>Scales services and kills workers across three engines, and checks which containers are actually running.</summary>
[Collection(BehaviorCluster.Name)]
public sealed class BehaviorTests(BehaviorCluster cluster) : IAsyncLifetime
{
    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync() => await cluster.RestoreAsync();

    [Fact]
    public async Task Scaling_UpAndDown_ContainersFollowAndTheOthersStay()
    {
        Service service = await cluster.CreateAsync("web", 2);
        BehaviorView two = await cluster.WaitUntilAsync("two run", v => v.Running.Count == 2);
        Assert.Equal(2, two.Running.Select(t => t.Engine).Distinct().Count());

        await cluster.ScaleAsync(service, 7);
        BehaviorView seven = await cluster.WaitUntilAsync("seven run", v => v.Running.Count == 7);
        Assert.Subset(seven.Running.ToHashSet(), two.Running.ToHashSet());
        Assert.Equal([2, 2, 3], Enumerable.Range(0, 3).Select(e => seven.On(e).Count).Order());
        Assert.Equal([1, 2, 3, 4, 5, 6, 7], seven.Running.Select(t => (int)t.Slot).Order());

        await cluster.ScaleAsync(service, 3);
        BehaviorView three = await cluster.WaitUntilAsync("three run, and nothing else remains", v =>
            v is { Running.Count: 3, Containers: 3 }
        );
        Assert.Subset(seven.Running.ToHashSet(), three.Running.ToHashSet());
        Assert.Equal([1, 1, 1], Enumerable.Range(0, 3).Select(e => three.On(e).Count));
    }

    [Fact]
    public async Task KilledWorker_BackAtOnce_ItsContainersRunOnAndAreNotDoubled()
    {
        await cluster.UseLongGracePeriodAsync(1);
        Service service = await cluster.CreateAsync("web", 6);
        BehaviorView before = await cluster.WaitUntilAsync("six run", v => v.Running.Count == 6);

        await cluster.KillNodeAsync(1);
        await cluster.ReviveAsync(1);

        // New containers on the engine prove that its node has recovered.
        await cluster.ScaleAsync(service, 9);
        BehaviorView after = await cluster.WaitUntilAsync("nine run", v => v is { Running.Count: 9, Containers: 9 });
        Assert.Subset(after.Running.ToHashSet(), before.Running.ToHashSet());
        Assert.Equal(3, after.On(1).Count);
    }

    [Fact]
    public async Task KilledWorkers_TheirTasksMove_AndTheyGetNoneOfThemTwiceWhenTheyAreBack()
    {
        await cluster.CreateAsync("everywhere", null);
        Service service = await cluster.CreateAsync("web", 6);
        BehaviorView before = await cluster.WaitUntilAsync("nine run", v => v.Running.Count == 9);
        Assert.Equal([3, 3, 3], Enumerable.Range(0, 3).Select(e => before.On(e).Count));

        // Engine 1 loses its agent. The other engine is killed with its containers.
        await cluster.KillNodeAsync(1);
        await cluster.KillNodeAsync(2);
        await cluster.KillEngineAsync(2);
        await cluster.UntilDownAsync(1);
        await cluster.UntilDownAsync(2);
        BehaviorView moved = await cluster.WaitUntilAsync("seven run on engine 0", v => v.Running.Count == 7, 1, 2);
        Assert.Subset(moved.Running.ToHashSet(), before.On(0).ToHashSet());
        Assert.Equal([1, 2, 3, 4, 5, 6], moved.Running.Select(t => (int)t.Slot).Where(s => s != 0).Order());

        // The containers keep running because there is no agent to stop them.
        Assert.Equal(before.On(1).Select(t => t.ContainerId), (await cluster.LookAsync(2)).On(1).Select(t => t.ContainerId));

        await cluster.StartEngineAgainAsync(2);
        await cluster.ReviveAsync(1);
        await cluster.ReviveAsync(2);
        BehaviorView back = await cluster.WaitUntilAsync("nine run, on engines 1 and 2 the global ones", v =>
            v.Running.Count == 9 && v.On(1).Count == 1 && v.On(2).Count == 1
        );
        Assert.Equal(moved.Running, back.On(0));
        Assert.Equal([0UL, 0UL], back.Running.Except(back.On(0)).Select(t => t.Slot));
        Assert.DoesNotContain(back.On(2), t => before.On(2).Any(b => b.ContainerId == t.ContainerId));

        await cluster.ScaleAsync(service, 12);
        BehaviorView after = await cluster.WaitUntilAsync("fifteen run", v => v.Running.Count == 15);
        Assert.Subset(after.Running.ToHashSet(), back.Running.ToHashSet());
        Assert.Equal([7, 4, 4], Enumerable.Range(0, 3).Select(e => after.On(e).Count));
    }
}
