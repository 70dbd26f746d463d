// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Internal;
using Swarm.Store;
using Swarm.Store.Internal;

namespace Swarm.Manager.Tests.EndToEnd;

public sealed class ManagerStartupTests
{
    [Fact]
    public void Manager_FirstService_StartsTheOrchestrator()
    {
        var world = new ManagerWorld();
        Assert.False(IsStarted());

        world.CreateService("web", 2);

        Assert.True(IsStarted());
        Assert.Equal(2, world.State.Count<ClusterTask>());

        bool IsStarted() =>
            world.Ask(() => world.Manager.Writer.InspectAsync<OnDemandController, bool>(static (first, _) => first!.Inner is not null));
    }

    [Fact]
    public void Controllers_OneNode_AreNotCreated() => Assert.All(Run(AddNode), static c => Assert.Null(c.Inner));

    [Fact]
    public void Controllers_SecondNode_AreAllCreated() =>
        Assert.All(Run(AddNode, AddNode), static c => Assert.Equal(c.Name, c.Inner?.Name));

    [Fact]
    public void Allocator_ServiceWithoutNetworks_IsNotCreated() =>
        Assert.Equal("allocator", Assert.Single(Run(AddNode, ManagerWarmup.CreateService), static c => c.Inner is null).Name);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Warmup_WithServices_SchedulesATask(bool isFirstStart)
    {
        StoreView state = ManagerWarmup.Write(isFirstStart ? new ManagerWorld().Bootstrap : null, hasServices: true);

        Assert.Equal(TaskState.Assigned, Assert.Single(state.All<ClusterTask>()).Status.State);
        Assert.Equal(isFirstStart ? 3 : 0, state.All<Network>().Count(static network => network.Ipam is not null));
    }

    private static void AddNode(IStoreTransaction tx) =>
        tx.Create(
            new Node
            {
                Id = tx.Ids.NewId(),
                Spec = new NodeSpec { Annotations = new() },
            }
        );

    private static OnDemandController[] Run(params Action<IStoreTransaction>[] commands)
    {
        var options = new OrchestrationOptions { StartsOnDemand = true };
        IController[] controllers = [.. OrchestrationControllers.Default(options).Select(static create => create())];
        StoreDryRun.Run([.. controllers.Select(static Func<IController> (controller) => () => controller)], commands);
        OnDemandController[] onDemand = [.. controllers.OfType<OnDemandController>()];
        Assert.Equal(9, onDemand.Length);
        return onDemand;
    }
}
