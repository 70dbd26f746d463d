// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Scheduler;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>A task carries a machine-readable reason label, but only while it is pending.</summary>
public sealed class PendingReasonTests : IAsyncDisposable
{
    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Task_WithoutANodeThatSuits_CarriesTheReasonUntilItIsPlaced()
    {
        _world.AddNodes(2);
        _world.SetAvailability("n2", NodeSpec.Types.Availability.Pause);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Constrain("node.labels.disk==ssd")));
        _world.Advance(1);
        Assert.Equal("node-not-ready=1,constraint-not-met=1", PendingReason.Of(_world.MustRunIn(id, 1)));
        Assert.Equal("node-not-ready", PendingReason.GetPrimary(_world.MustRunIn(id, 1)));

        _world.SetLabel("n1", "disk", "ssd");
        _world.Advance(1);

        ClusterTask placed = Assert.Single(_world.Running(id));
        Assert.Equal("", PendingReason.Of(placed));
        Assert.Equal("", PendingReason.GetPrimary(placed));
        Assert.Null(placed.Annotations);
    }

    [Fact]
    public void Task_InAClusterWithoutNodes_SaysSo()
    {
        string id = _world.CreateService(TestSpecs.Replicated("web", 1));
        _world.Advance(1);
        Assert.Equal(PendingReason.NoNodes, PendingReason.Of(_world.MustRunIn(id, 1)));
        Assert.Equal(PendingReason.NoNodes, PendingReason.GetPrimary(_world.MustRunIn(id, 1)));
    }

    [Fact]
    public void Task_GivenUpWhileItWaits_LosesTheReason()
    {
        _world.AddNodes(1);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Constrain("node.labels.disk==ssd")));
        _world.Advance(1);
        string old = _world.MustRunIn(id, 1).Id;

        _world.UpdateService(id, static s => s.WithImage("web:2"));
        _world.Advance(1);

        Assert.Equal((TaskState.Shutdown, ""), (_world.Get(old).ObservedState(), PendingReason.Of(_world.Get(old))));
    }

    [Fact]
    public void Task_ThatNeedsNetworks_SaysSo()
    {
        _world.AddNodes(1);
        string id = _world.CreateService(
            TestSpecs.Replicated("web", 1, static s => s.Task.Networks.Add(new NetworkAttachmentConfig { Target = "n" }))
        );
        _world.Advance(1);
        Assert.Equal(PendingReason.Networks, PendingReason.Of(_world.MustRunIn(id, 1)));
    }
}
