// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Csi = Swarm.Api.Csi;

namespace Swarm.Testing.Tests;

/// <summary>Tests that the simulated storage reports call sequences that could corrupt data.</summary>
public sealed class SimulatedStorageTests
{
    private const string Node = "node-1";
    private const string Data = "data";

    private readonly SimulatedStorage _storage = new();
    private readonly Csi.Controller.ControllerClient _controller;
    private readonly Csi.Node.NodeClient _node;

    public SimulatedStorageTests()
    {
        _controller = new Csi.Controller.ControllerClient(_storage.CreatePlugins("leader").Find(SimulatedStorage.PluginName)!);
        _node = new Csi.Node.NodeClient(_storage.CreatePlugins(Node).Find(SimulatedStorage.PluginName)!);
        _controller.CreateVolume(new Csi.CreateVolumeRequest { Name = Data });
        _controller.ControllerPublishVolume(
            new Csi.ControllerPublishVolumeRequest
            {
                VolumeId = Data,
                NodeId = Node,
                VolumeCapability = CsiMessages.ToCapability(null),
            }
        );
        _node.NodeStageVolume(new Csi.NodeStageVolumeRequest { VolumeId = Data, PublishContext = { ["node"] = Node } });
        _node.NodePublishVolume(new Csi.NodePublishVolumeRequest { VolumeId = Data });
    }

    [Fact]
    public void Detach_AfterUnpublishAndUnstage_IsValid()
    {
        _node.NodeUnpublishVolume(new Csi.NodeUnpublishVolumeRequest { VolumeId = Data });
        _node.NodeUnstageVolume(new Csi.NodeUnstageVolumeRequest { VolumeId = Data });
        Detach();

        Assert.Empty(_storage.Violations);
    }

    [Fact]
    public void Detach_BeforeUnstage_IsAViolation()
    {
        _node.NodeUnpublishVolume(new Csi.NodeUnpublishVolumeRequest { VolumeId = Data });
        Detach();

        Assert.Equal(["detached volume data from node-1 before it was unstaged"], _storage.Violations);
    }

    [Fact]
    public void Detach_FromADestroyedNode_IsValid()
    {
        _storage.Destroy(Node);
        Detach();

        Assert.Empty(_storage.Violations);
    }

    private void Detach() =>
        _controller.ControllerUnpublishVolume(new Csi.ControllerUnpublishVolumeRequest { VolumeId = Data, NodeId = Node });
}
