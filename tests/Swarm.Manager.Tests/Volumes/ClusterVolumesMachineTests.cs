// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using State = Swarm.Api.VolumePublishStatus.Types.State;

namespace Swarm.Manager.Tests.Volumes;

/// <summary>Tests which storage plugin calls the leader makes.</summary>
public sealed class ClusterVolumesMachineTests
{
    private readonly TestState _state = new();
    private readonly ClusterVolumesMachine _machine = new();

    public ClusterVolumesMachineTests()
    {
        foreach (string id in (string[])["n1", "n2"])
        {
            Node node = TestObjects.Node(id);
            node.Description = new NodeDescription
            {
                CsiInfo =
                {
                    new NodeCSIInfo { PluginName = "nfs", NodeId = "plugin-" + id },
                },
            };
            _state.Put(node);
        }
    }

    [Fact]
    public void Volume_FromStartToEnd_IsCreatedAttachedDetachedAndDeleted()
    {
        Volume volume = TestObjects.Volume("v1");
        volume.VolumeInfo = null;
        _state.Put(volume);
        _machine.StartLeading(_state.View, _state.Now);

        Succeed(VolumeActionKind.Create, static tx => VolumeWrites.SetCreated(tx, "v1", new VolumeInfo { VolumeId = "plugin-v1" }));
        Assert.Empty(TakeCalls());

        Put(_state.Get<Volume>("v1")!.WithStatus("n1", Status("n1", State.PendingPublish)));
        VolumeCall attach = Succeed(VolumeActionKind.Publish, static tx =>
            VolumeWrites.SetPublished(tx, new(VolumeActionKind.Publish, "v1", "n1"), new Dictionary<string, string>())
        );
        Assert.Equal("plugin-n1", attach.PluginNodeId);

        Put(_state.Get<Volume>("v1")!.WithStatus("n1", Status("n1", State.PendingNodeUnpublish)).WithPendingDelete(true));
        Assert.Empty(TakeCalls());

        _state.Apply(static tx => VolumeWrites.SetReleased(tx, "v1", "n1"));
        Commit();
        Succeed(VolumeActionKind.Unpublish, static tx => VolumeWrites.SetUnpublished(tx, new(VolumeActionKind.Unpublish, "v1", "n1")));
        Succeed(VolumeActionKind.Delete, static tx => VolumeWrites.Remove(tx, "v1"));
        Assert.Null(_state.Get<Volume>("v1"));
        Assert.Empty(TakeCalls());
    }

    [Fact]
    public void VolumeForOneNode_IsAttachedAfterTheOtherNodeReleasedIt()
    {
        Lead(TestObjects.Volume("v1", Status("n1", State.PendingNodeUnpublish), Status("n2", State.PendingPublish)));
        Assert.Empty(TakeCalls());

        _state.Apply(static tx => VolumeWrites.SetReleased(tx, "v1", "n1"));
        Commit();

        Succeed(VolumeActionKind.Unpublish, static tx => VolumeWrites.SetUnpublished(tx, new(VolumeActionKind.Unpublish, "v1", "n1")));
        Assert.Equal(new VolumeAction(VolumeActionKind.Publish, "v1", "n2"), Assert.Single(TakeCalls()).Action);
    }

    [Fact]
    public void VolumeForAllNodes_IsAttachedAtOnce()
    {
        Volume volume = TestObjects.Volume("v1", Status("n1", State.Published), Status("n2", State.PendingPublish));
        volume.Spec.AccessMode.Scope = Scope.MultiNode;

        Lead(volume);

        Assert.Equal(new VolumeAction(VolumeActionKind.Publish, "v1", "n2"), Assert.Single(TakeCalls()).Action);
    }

    [Fact]
    public void FailedCall_IsRepeatedWithBackoff()
    {
        Lead(TestObjects.Volume("v1", Status("n1", State.PendingPublish)));
        var delays = new List<double>();
        for (int i = 0; i < 12; i++)
        {
            _machine.OnCallCompleted(Assert.Single(TakeCalls()), isDone: false, _state.Now);
            Assert.Empty(TakeCalls());
            delays.Add((_machine.NextTimer!.Value - _state.Now).TotalSeconds);
            _state.Now = _machine.NextTimer.Value;
            _machine.OnTimer(_state.Now);
        }

        Assert.Equal([0.2, 0.4, 0.8, 1.6, 3.2, 6.4, 12.8, 25.6, 51.2, 60, 60, 60], delays.Select(static d => Math.Round(d, 3)));
    }

    [Fact]
    public void CallInProgress_VolumeChanges_NextCallWaits()
    {
        Lead(TestObjects.Volume("v1", Status("n1", State.PendingPublish)));
        VolumeCall attach = Assert.Single(TakeCalls());

        Put(_state.Get<Volume>("v1")!.WithStatus("n1", Status("n1", State.PendingUnpublish)));
        Assert.Empty(TakeCalls());
        _machine.OnCallCompleted(attach, isDone: true, _state.Now);

        Assert.Equal(new VolumeAction(VolumeActionKind.Unpublish, "v1", "n1"), Assert.Single(TakeCalls()).Action);
    }

    [Fact]
    public void NewLeader_RepeatsTheCall_AndIgnoresTheOldOne()
    {
        Lead(TestObjects.Volume("v1", Status("n1", State.PendingPublish)));
        VolumeCall old = Assert.Single(TakeCalls());

        _machine.StopLeading();
        _machine.StartLeading(_state.View, _state.Now);
        VolumeCall repeated = Assert.Single(TakeCalls());
        Assert.Equal(old.Action, repeated.Action);
        _machine.OnCallCompleted(old, isDone: false, _state.Now);

        Assert.Null(_machine.NextTimer);
    }

    [Fact]
    public void TwoRemovedNodes_WithoutIds_DoNotWaitForEachOther()
    {
        Volume volume = TestObjects.Volume("v1", Status("gone1", State.PendingUnpublish), Status("gone2", State.PendingUnpublish));
        volume.Spec.AccessMode.Scope = Scope.MultiNode;
        Lead(volume);

        Assert.Equal(VolumeActionKind.Unpublish, Assert.Single(TakeCalls()).Action.Kind);
    }

    [Fact]
    public void RemovedNode_WithoutId_IsDetachedAfterTheOtherNodes()
    {
        Volume volume = TestObjects.Volume("v1", Status("gone", State.PendingUnpublish), Status("n1", State.Published));
        volume.Spec.AccessMode.Scope = Scope.MultiNode;
        Lead(volume);
        Assert.Empty(TakeCalls());

        Put(_state.Get<Volume>("v1")!.WithStatus("n1", null));

        Assert.Equal(new VolumeAction(VolumeActionKind.Unpublish, "v1", "gone"), Assert.Single(TakeCalls()).Action);
    }

    private static VolumePublishStatus Status(string node, State state) => new() { NodeId = node, State = state };

    private void Lead(Volume volume)
    {
        _state.Put(volume);
        _state.TakeChanges();
        _machine.StartLeading(_state.View, _state.Now);
    }

    private void Put(Volume volume)
    {
        _state.Put(volume);
        Commit();
    }

    private void Commit() => _machine.OnChanges(_state.View, _state.TakeChanges(), _state.Now);

    // The plugin executes the next call, and the result is written.
    private VolumeCall Succeed(VolumeActionKind kind, Action<IStoreTransaction> write)
    {
        VolumeCall call = Assert.Single(TakeCalls());
        Assert.Equal(kind, call.Action.Kind);
        _state.Apply(write);
        Commit();
        _machine.OnCallCompleted(call, isDone: true, _state.Now);
        return call;
    }

    private VolumeCall[] TakeCalls() => [.. _machine.Outputs.Take().Cast<VolumeCall>()];
}
