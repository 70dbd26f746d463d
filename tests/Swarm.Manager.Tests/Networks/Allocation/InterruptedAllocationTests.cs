// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration.Allocation;

/// <summary>The leader fails after each log entry of an allocation in turn. Its successor has only the state as of that entry.</summary>
public sealed class InterruptedAllocationTests
{
    [Fact]
    public async Task Leader_FailsAfterAnyEntry_NextLeaderFinishesTheAllocation()
    {
        // One write per controller per turn, so that each step gets its own entry.
        await using var world = new World(writer: new StoreWriterOptions { MaxWritesPerController = 1 });
        using FeedReader entries = world.Writer.Feed.Subscribe(int.MaxValue);
        Assert.True(entries.TryRead(out FeedItem? start) && start.IsReset); // Otherwise, the first item includes all later entries.
        world.AddNodes(3);
        string back = world.CreateNetwork("back", static s => s.Ipv6Enabled = true);
        string web = world.CreateService(TestSpecs.Replicated("web", 4, s =>
            {
                s.Join(back);
                s.Publish(80);
                s.Publish(443, 8443);
            }));
        world.CreateService(TestSpecs.Global("agent", s => s.Join(back)));
        world.Advance(5);
        world.UpdateService(web, static s => s.WithTask(s.Task.WithNetworks([])));
        world.Advance(30);

        int steps = 0;
        while (entries.TryRead(out FeedItem? entry))
        {
            steps += entry.Changes.Any(static c => c.Subject is Network or Service or ClusterTask or Node { Attachments.Count: > 0 })
                ? 1
                : 0;
            await using var next = new Leader(entry.View, world.Time.GetUtcNow());
            AssertFinished(entry.View, next.State);
        }

        Assert.True(steps > 20, $"the allocation had only {steps} steps");
    }

    private static void AssertFinished(StoreView before, StoreView after)
    {
        string where = $"entry {before.Index}";
        AllocationRules.Check(after, where);
        Assert.All(after.All<Network>(), static n => Assert.NotNull(n.Ipam));
        Assert.All(after.All<Service>().Where(static s => s.Spec.Task.Networks.Count > 0), static s =>
            Assert.NotEmpty(s.Endpoint.VirtualIps)
        );
        Assert.All(after.All<ClusterTask>().Where(static t => t.DesiredState <= TaskState.Running && t.HoldsResources()), t =>
            Assert.True(t.ObservedState() >= TaskState.Assigned || after.Count<Node>() == 0, $"{where}: {t}")
        );

        // Existing allocations are preserved.
        Assert.All(before.All<ClusterTask>().Where(static t => t.Networks.Count > 0), t =>
            Assert.Equal(t.Networks.AsEnumerable(), after.Get<ClusterTask>(t.Id)?.Networks ?? t.Networks)
        );
        Assert.All(before.All<Network>().Where(static n => n.Ipam is not null), n => Assert.Equal(n.Ipam, after.Get<Network>(n.Id)!.Ipam));
    }
}
