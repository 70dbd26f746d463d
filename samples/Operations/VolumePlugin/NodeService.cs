// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Csi;
using RpcType = Swarm.Api.Csi.NodeServiceCapability.Types.RPC.Types.Type;

namespace Swarm.Samples.VolumePlugin;

/// <summary>
/// Publishes volumes at a local path. Called by the node's agent. This sample uses symbolic links, which require no privileges; a network
/// storage plugin would mount a file system instead.
/// </summary>
/// <param name="position">The node this plugin is running on.</param>
internal sealed class NodeService(VolumeFiles files, NodePosition position) : Node.NodeBase
{
    private const string StagedFile = "volume";

    /// <inheritdoc/>
    public override Task<NodeGetInfoResponse> NodeGetInfo(NodeGetInfoRequest request, ServerCallContext context) =>
        Task.FromResult(new NodeGetInfoResponse { NodeId = position.Name, AccessibleTopology = position.Topology });

    /// <inheritdoc/>
    public override Task<NodeGetCapabilitiesResponse> NodeGetCapabilities(NodeGetCapabilitiesRequest request, ServerCallContext context) =>
        Task.FromResult(
            new NodeGetCapabilitiesResponse
            {
                Capabilities =
                {
                    new NodeServiceCapability { Rpc = new NodeServiceCapability.Types.RPC { Type = RpcType.StageUnstageVolume } },
                },
            }
        );

    /// <inheritdoc/>
    public override Task<NodeStageVolumeResponse> NodeStageVolume(NodeStageVolumeRequest request, ServerCallContext context)
    {
        if (request.PublishContext.GetValueOrDefault("attached") != position.Name)
        {
            throw VolumeFiles.Error(StatusCode.FailedPrecondition, $"volume {request.VolumeId} is not attached to node {position.Name}");
        }

        File.WriteAllText(Path.Combine(request.StagingTargetPath, StagedFile), request.VolumeId);
        return Task.FromResult(new NodeStageVolumeResponse());
    }

    /// <inheritdoc/>
    public override Task<NodeUnstageVolumeResponse> NodeUnstageVolume(NodeUnstageVolumeRequest request, ServerCallContext context)
    {
        if (Directory.Exists(request.StagingTargetPath))
        {
            File.Delete(Path.Combine(request.StagingTargetPath, StagedFile));
        }

        return Task.FromResult(new NodeUnstageVolumeResponse());
    }

    /// <inheritdoc/>
    public override Task<NodePublishVolumeResponse> NodePublishVolume(NodePublishVolumeRequest request, ServerCallContext context)
    {
        if (!File.Exists(Path.Combine(request.StagingTargetPath, StagedFile)))
        {
            throw VolumeFiles.Error(StatusCode.FailedPrecondition, $"volume {request.VolumeId} is not staged");
        }

        if (!Path.Exists(request.TargetPath))
        {
            File.CreateSymbolicLink(request.TargetPath, files.Find(request.VolumeId));
        }

        return Task.FromResult(new NodePublishVolumeResponse());
    }

    /// <inheritdoc/>
    public override Task<NodeUnpublishVolumeResponse> NodeUnpublishVolume(NodeUnpublishVolumeRequest request, ServerCallContext context)
    {
        // Delete only the link, if it exists.
        if (Directory.Exists(Path.GetDirectoryName(request.TargetPath)))
        {
            File.Delete(request.TargetPath);
        }

        return Task.FromResult(new NodeUnpublishVolumeResponse());
    }
}
