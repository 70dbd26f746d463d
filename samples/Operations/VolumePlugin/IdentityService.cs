// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Csi;
using ServiceType = Swarm.Api.Csi.PluginCapability.Types.Service.Types.Type;

namespace Swarm.Samples.VolumePlugin;

/// <summary>Describes this plugin.</summary>
/// <param name="position">The node this plugin is running on.</param>
internal sealed class IdentityService(NodePosition position) : Identity.IdentityBase
{
    /// <inheritdoc/>
    public override Task<GetPluginInfoResponse> GetPluginInfo(GetPluginInfoRequest request, ServerCallContext context) =>
        Task.FromResult(new GetPluginInfoResponse { Name = "files.swarm.example", VendorVersion = "1.0" });

    /// <inheritdoc/>
    public override Task<GetPluginCapabilitiesResponse> GetPluginCapabilities(
        GetPluginCapabilitiesRequest request,
        ServerCallContext context
    )
    {
        var response = new GetPluginCapabilitiesResponse { Capabilities = { Capability(ServiceType.ControllerService) } };
        if (position.Topology is not null)
        {
            response.Capabilities.Add(Capability(ServiceType.VolumeAccessibilityConstraints));
        }

        return Task.FromResult(response);
    }

    /// <inheritdoc/>
    public override Task<ProbeResponse> Probe(ProbeRequest request, ServerCallContext context) =>
        Task.FromResult(new ProbeResponse { Ready = true });

    private static PluginCapability Capability(ServiceType type) => new() { Service = new PluginCapability.Types.Service { Type = type } };
}
