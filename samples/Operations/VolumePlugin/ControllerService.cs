// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Csi;
using Mode = Swarm.Api.Csi.VolumeCapability.Types.AccessMode.Types.Mode;
using RpcType = Swarm.Api.Csi.ControllerServiceCapability.Types.RPC.Types.Type;

namespace Swarm.Samples.VolumePlugin;

/// <summary>Creates volumes and attaches them to nodes. Called by the cluster leader.</summary>
internal sealed class ControllerService(VolumeFiles files) : Controller.ControllerBase
{
    /// <inheritdoc/>
    public override Task<CreateVolumeResponse> CreateVolume(CreateVolumeRequest request, ServerCallContext context)
    {
        if (request.Parameters.Count > 0)
        {
            throw VolumeFiles.Error(
                StatusCode.InvalidArgument,
                $"unknown option {request.Parameters.Keys.First()}: this plugin has no options"
            );
        }

        if (request.VolumeCapabilities.Any(static c => c.Block is not null))
        {
            throw VolumeFiles.Error(StatusCode.InvalidArgument, "this plugin does not support block devices: use the mount type");
        }

        files.Create(request.Name);
        var volume = new Volume { VolumeId = request.Name, CapacityBytes = request.CapacityRange?.RequiredBytes ?? 0 };
        if (request.AccessibilityRequirements is { } topology)
        {
            volume.AccessibleTopology.AddRange(topology.Preferred.Concat(topology.Requisite).Take(1));
        }

        return Task.FromResult(new CreateVolumeResponse { Volume = volume });
    }

    /// <inheritdoc/>
    public override Task<DeleteVolumeResponse> DeleteVolume(DeleteVolumeRequest request, ServerCallContext context)
    {
        files.Delete(request.VolumeId);
        return Task.FromResult(new DeleteVolumeResponse());
    }

    /// <inheritdoc/>
    public override Task<ControllerPublishVolumeResponse> ControllerPublishVolume(
        ControllerPublishVolumeRequest request,
        ServerCallContext context
    )
    {
        bool isShared =
            request.VolumeCapability?.AccessMode?.Mode
            is Mode.MultiNodeReaderOnly
                or Mode.MultiNodeSingleWriter
                or Mode.MultiNodeMultiWriter;
        files.Attach(request.VolumeId, request.NodeId, isShared);
        return Task.FromResult(new ControllerPublishVolumeResponse { PublishContext = { ["attached"] = request.NodeId } });
    }

    /// <inheritdoc/>
    public override Task<ControllerUnpublishVolumeResponse> ControllerUnpublishVolume(
        ControllerUnpublishVolumeRequest request,
        ServerCallContext context
    )
    {
        files.Detach(request.VolumeId, request.NodeId);
        return Task.FromResult(new ControllerUnpublishVolumeResponse());
    }

    /// <inheritdoc/>
    public override Task<ControllerGetCapabilitiesResponse> ControllerGetCapabilities(
        ControllerGetCapabilitiesRequest request,
        ServerCallContext context
    ) =>
        Task.FromResult(
            new ControllerGetCapabilitiesResponse
            {
                Capabilities = { Capability(RpcType.CreateDeleteVolume), Capability(RpcType.PublishUnpublishVolume) },
            }
        );

    private static ControllerServiceCapability Capability(RpcType type) =>
        new() { Rpc = new ControllerServiceCapability.Types.RPC { Type = type } };
}
