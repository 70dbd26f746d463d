// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;
using ControllerType = Swarm.Api.Csi.ControllerServiceCapability.Types.RPC.Types.Type;
using Csi = Swarm.Api.Csi;
using ServiceType = Swarm.Api.Csi.PluginCapability.Types.Service.Types.Type;

namespace Swarm.Manager;

/// <summary>
/// Calls a storage plugin's CSI controller service. For node-only plugins, the calls are skipped and a volume's name serves as its ID, as
/// in SwarmKit. Its options are then its context.
/// </summary>
internal sealed class ControllerPlugin(CallInvoker invoker)
{
    private readonly Csi.Identity.IdentityClient _identity = new(invoker);
    private readonly Csi.Controller.ControllerClient _controller = new(invoker);

    /// <summary>Creates a volume. Idempotent: a retry returns the same volume.</summary>
    public async Task<VolumeInfo> CreateAsync(VolumeCall call, CancellationToken cancellationToken)
    {
        VolumeSpec spec = call.Volume.Spec;
        if (!await HasControllerAsync(cancellationToken))
        {
            return new VolumeInfo { VolumeId = spec.Annotations.Name, VolumeContext = { spec.Driver.Options } };
        }

        var request = new Csi.CreateVolumeRequest
        {
            Name = spec.Annotations.Name,
            VolumeCapabilities = { CsiMessages.ToCapability(spec.AccessMode) },
            CapacityRange = spec.CapacityRange is { } range
                ? new Csi.CapacityRange { RequiredBytes = range.RequiredBytes, LimitBytes = range.LimitBytes }
                : null,
            AccessibilityRequirements = spec.AccessibilityRequirements is { } topology
                ? new Csi.TopologyRequirement
                {
                    Requisite = { topology.Requisite.Select(CsiMessages.ToCsi) },
                    Preferred = { topology.Preferred.Select(CsiMessages.ToCsi) },
                }
                : null,
        };
        Add(request.Parameters, spec.Driver.Options);
        Add(request.Secrets, call.Secrets);
        Csi.CreateVolumeResponse response = await _controller.CreateVolumeAsync(request, cancellationToken: cancellationToken);
        if (response.Volume is not { VolumeId.Length: > 0 } created)
        {
            throw new SwarmException(SwarmErrorCode.Internal, "the plugin did not return a volume ID");
        }

        var info = new VolumeInfo
        {
            VolumeId = created.VolumeId,
            CapacityBytes = created.CapacityBytes,
            AccessibleTopology = { created.AccessibleTopology.Select(CsiMessages.FromCsi) },
        };
        Add(info.VolumeContext, created.VolumeContext);
        return info;
    }

    public async Task DeleteAsync(VolumeCall call, CancellationToken cancellationToken)
    {
        if (await HasControllerAsync(cancellationToken))
        {
            var request = new Csi.DeleteVolumeRequest { VolumeId = call.Volume.VolumeInfo.VolumeId };
            Add(request.Secrets, call.Secrets);
            await _controller.DeleteVolumeAsync(request, cancellationToken: cancellationToken);
        }
    }

    /// <summary>Attaches a volume to a node.</summary>
    /// <returns>The publish context to pass to the node plugin.</returns>
    public async Task<IReadOnlyDictionary<string, string>> PublishAsync(VolumeCall call, CancellationToken cancellationToken)
    {
        if (!await AttachesAsync(cancellationToken))
        {
            return new Dictionary<string, string>(StringComparer.Ordinal);
        }

        if (call.PluginNodeId.Length == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "the node does not report this volume plugin. Check that it is running there."
            );
        }

        var request = new Csi.ControllerPublishVolumeRequest
        {
            VolumeId = call.Volume.VolumeInfo.VolumeId,
            NodeId = call.PluginNodeId,
            VolumeCapability = CsiMessages.ToCapability(call.Volume.Spec.AccessMode),
        };
        Add(request.Secrets, call.Secrets);
        Add(request.VolumeContext, call.Volume.VolumeInfo.VolumeContext);
        Csi.ControllerPublishVolumeResponse response = await _controller.ControllerPublishVolumeAsync(
            request,
            cancellationToken: cancellationToken
        );
        return new Dictionary<string, string>(response.PublishContext, StringComparer.Ordinal);
    }

    /// <summary>Detaches a volume from a node.</summary>
    public async Task UnpublishAsync(VolumeCall call, CancellationToken cancellationToken)
    {
        if (await AttachesAsync(cancellationToken))
        {
            var request = new Csi.ControllerUnpublishVolumeRequest
            {
                VolumeId = call.Volume.VolumeInfo.VolumeId,
                NodeId = call.PluginNodeId,
            };
            Add(request.Secrets, call.Secrets);
            await _controller.ControllerUnpublishVolumeAsync(request, cancellationToken: cancellationToken);
        }
    }

    // Capabilities aren't cached, because the plugin can be upgraded at any time.
    private async Task<bool> HasControllerAsync(CancellationToken cancellationToken)
    {
        Csi.ProbeResponse probe = await _identity.ProbeAsync(new Csi.ProbeRequest(), cancellationToken: cancellationToken);
        if (probe.Ready == false)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "the plugin is not ready");
        }

        Csi.GetPluginCapabilitiesResponse plugin = await _identity.GetPluginCapabilitiesAsync(
            new Csi.GetPluginCapabilitiesRequest(),
            cancellationToken: cancellationToken
        );
        return plugin.Capabilities.Any(static c => c.Service?.Type == ServiceType.ControllerService);
    }

    private async Task<bool> AttachesAsync(CancellationToken cancellationToken)
    {
        if (!await HasControllerAsync(cancellationToken))
        {
            return false;
        }

        Csi.ControllerGetCapabilitiesResponse controller = await _controller.ControllerGetCapabilitiesAsync(
            new Csi.ControllerGetCapabilitiesRequest(),
            cancellationToken: cancellationToken
        );
        return controller.Capabilities.Any(static c => c.Rpc?.Type == ControllerType.PublishUnpublishVolume);
    }

    private static void Add(IDictionary<string, string> target, IEnumerable<KeyValuePair<string, string>> values)
    {
        foreach ((string key, string value) in values)
        {
            target[key] = value;
        }
    }
}
