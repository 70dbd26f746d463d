// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>The controllers request cluster volumes on the nodes of their tasks, and release them.</summary>
public sealed class VolumeTests : IAsyncDisposable
{
    private const string VolumeId = "volume";

    private readonly World _world = new();

    public VolumeTests()
    {
        AddNode("n1");
        AddNode("n2");
        _world.Do(static tx =>
            tx.Create(
                new Volume
                {
                    Id = VolumeId,
                    Spec = new VolumeSpec
                    {
                        Annotations = new Annotations { Name = "data" },
                        Driver = new Driver { Name = "nfs" },
                        AccessMode = new VolumeAccessMode { Mount = new VolumeAccessMode.Types.MountVolume() },
                    },
                    VolumeInfo = new VolumeInfo { VolumeId = "plugin-volume" },
                }
            )
        );
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Placement_RequestsTheVolumeInTheSameEntry()
    {
        string service = CreateService();

        ClusterTask task = Assert.Single(_world.Tasks(service));
        Assert.Equal(VolumeId, Assert.Single(task.Volumes).Id);
        Assert.Equal((task.NodeId, State.PendingPublish), Status());
        int placed = _world.Changes.FindIndex(static c => c.New is ClusterTask { NodeId.Length: > 0 });
        int requested = _world.Changes.FindIndex(static c => c.New is Volume { PublishStatus.Count: > 0 });
        Assert.Equal(_world.Changes[placed].New!.Meta!.Version, _world.Changes[requested].New!.Meta!.Version);
    }

    [Theory]
    [InlineData(UpdateConfig.Types.UpdateOrder.StopFirst)]
    [InlineData(UpdateConfig.Types.UpdateOrder.StartFirst)]
    public void Update_NewTaskGetsTheVolumeOfTheOldTask(UpdateConfig.Types.UpdateOrder order)
    {
        string service = CreateService();
        _world.Edit(service, s => s.Update = new UpdateConfig { Order = order });
        _world.RunAgents();

        _world.UpdateService(service, static s => s.WithImage("web:2"));
        _world.Advance(60);

        ClusterTask task = Assert.Single(_world.Running(service));
        Assert.Equal(("web:2", VolumeId), (task.Spec.Container.Image, Assert.Single(task.Volumes).Id));
    }

    [Fact]
    public void ServiceRemoved_VolumeIsReleasedOnlyAfterTheWorkHasEnded()
    {
        string service = CreateService();
        SetState(State.Published);
        _world.RunAgents();
        _world.Stops = static _ => false;

        _world.RemoveService(service);
        _world.Advance(5);
        Assert.Equal(State.Published, Status()!.Value.State);

        _world.Stops = static _ => true;
        _world.RunAgents();
        Assert.Equal(State.PendingNodeUnpublish, Status()!.Value.State);
    }

    [Fact]
    public void VolumeNotAttachedYet_IsDetachedWithoutTheNode()
    {
        string service = CreateService();

        _world.RemoveService(service);
        _world.RunAgents();

        Assert.Equal(State.PendingUnpublish, Status()!.Value.State);
    }

    [Fact]
    public void NodeRemoved_VolumeIsDetachedWithoutTheNode()
    {
        string service = CreateService();
        SetState(State.Published);
        _world.RunAgents();
        string node = _world.MustRunIn(service, 1).NodeId;

        _world.RemoveNode(node);

        Assert.Contains(_world.View.Get<Volume>(VolumeId)!.PublishStatus, s => s.NodeId == node && s.State == State.PendingUnpublish);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NodeRemoved_TheNextLeaderDetachesWithItsIdInThePlugin(bool isAttached)
    {
        CreateService();
        string node = Status()!.Value.NodeId;
        if (isAttached)
        {
            var context = new Dictionary<string, string> { ["device"] = "/dev/sdb" };
            _world.Do(tx => VolumeWrites.SetPublished(tx, new(VolumeActionKind.Publish, VolumeId, node), context));
        }

        _world.RemoveNode(node);
        var leader = new ClusterVolumesMachine();
        leader.StartLeading(_world.View, DateTimeOffset.UnixEpoch);

        var call = (VolumeCall)Assert.Single(leader.Outputs.Take());
        Assert.Equal((VolumeActionKind.Unpublish, "csi-" + node), (call.Action.Kind, call.PluginNodeId));
    }

    [Fact]
    public async Task PluginWithoutAController_GetsTheOptionsAsTheVolumeContext()
    {
        var storage = new SimulatedStorage { HasController = false };
        var plugin = new ControllerPlugin(storage.CreatePlugins("n1").Find(SimulatedStorage.PluginName)!);
        Volume volume = _world.View.Get<Volume>(VolumeId)!.Clone();
        volume.Spec.Driver.Options["server"] = "nas";
        var call = new VolumeCall(new(VolumeActionKind.Create, VolumeId), volume, "", new Dictionary<string, string>());

        VolumeInfo info = await plugin.CreateAsync(call, TestContext.Current.CancellationToken);

        Assert.Equal("data", info.VolumeId);
        Assert.Equal(volume.Spec.Driver.Options, info.VolumeContext);
    }

    [Fact]
    public void Drain_StopsTheTask_AndTheNextTaskWaits()
    {
        string service = CreateService();
        SetState(State.Published);
        _world.RunAgents();
        string old = _world.MustRunIn(service, 1).Id;

        SetAvailability(Availability.Drain);
        _world.Advance(10);

        Assert.Equal(TaskState.Shutdown, _world.Get(old).ObservedState());
        ClusterTask next = _world.MustRunIn(service, 1);
        Assert.Equal(TaskState.Pending, next.ObservedState());
        Assert.Contains("volume data is drained", next.Status.Err, StringComparison.Ordinal);
        Assert.Equal(State.PendingNodeUnpublish, Status()!.Value.State);

        SetStatus(null);
        SetAvailability(Availability.Active);
        _world.Advance(10);
        Assert.Equal(State.PendingPublish, Status()!.Value.State);
        Assert.Single(_world.Running(service));
    }

    [Fact]
    public void NewTaskDuringTheRelease_RequestsTheVolumeAgainAfterIt()
    {
        string service = CreateService();
        string node = _world.Tasks(service)[0].NodeId;
        SetState(State.PendingNodeUnpublish);
        _world.RunAgents();
        Assert.Equal((node, State.PendingNodeUnpublish), Status());

        SetStatus(null);

        Assert.Equal((node, State.PendingPublish), Status());
    }

    [Fact]
    public async Task LeaderDiedBeforeTheRelease_TheNextLeaderReleasesTheVolume()
    {
        Volume volume = _world
            .View.Get<Volume>(VolumeId)!
            .WithStatus("n1", new VolumePublishStatus { NodeId = "n1", State = State.Published });
        StoreView stored = StoreView.FromObjects(_world.View.Index, [.. _world.View.All<Node>(), .. _world.View.All<Cluster>(), volume]);

        await using World next = World.Continue(stored, _world.Time.GetUtcNow());

        Assert.Equal(State.PendingNodeUnpublish, Assert.Single(next.View.Get<Volume>(VolumeId)!.PublishStatus).State);
    }

    private void AddNode(string id) =>
        _world.AddNode(id, node => node.Description.CsiInfo.Add(new NodeCSIInfo { PluginName = "nfs", NodeId = "csi-" + id }));

    private string CreateService() => _world.CreateService(TestSpecs.Replicated("db", 1, static s => s.Task.Container.Mounts.Add(
                    new Mount
                    {
                        Type = Mount.Types.Type.Cluster,
                        Source = "data",
                        Target = "/data",
                    }
                )));

    private (string NodeId, State State)? Status() =>
        _world.View.Get<Volume>(VolumeId)!.PublishStatus.SingleOrDefault() is { } status ? (status.NodeId, status.State) : null;

    private void SetState(State state) => SetStatus(status => status.WithState(state));

    // In a real cluster, the plugin and the node do this.
    private void SetStatus(Func<VolumePublishStatus, VolumePublishStatus>? change) =>
        _world.Do(tx =>
        {
            Volume volume = tx.Get<Volume>(VolumeId)!;
            VolumePublishStatus status = volume.PublishStatus.Single();
            tx.Update(volume.WithStatus(status.NodeId, change?.Invoke(status)));
        });

    private void SetAvailability(Availability availability) =>
        _world.Do(tx =>
        {
            Volume volume = tx.Get<Volume>(VolumeId)!;
            tx.Update(volume.WithSpec(volume.Spec.WithAvailability(availability)));
        });
}
