// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Nodes;

/// <summary>Converts nodes.</summary>
internal static class NodeMapping
{
    /// <summary>Converts a node.</summary>
    public static DockerNode ToDocker(Node node) => new DockerNode
    {
        Spec = new DockerNodeSpec
        {
            Name = node.Spec?.Annotations?.Name ?? "",
            Labels = ObjectMapping.CopyMap(node.Spec?.Annotations?.Labels),
            Role = EnumText.Write(node.Spec?.DesiredRole ?? NodeRole.Worker),
            Availability = EnumText.Write(node.Spec?.Availability ?? NodeSpec.Types.Availability.Active),
        },
        Description = node.Description is { } description ? ToDocker(description) : new DockerNodeDescription(),
        Status = new DockerNodeStatus
        {
            State = EnumText.Write(node.Status?.State ?? NodeStatus.Types.State.Unknown),
            Message = node.Status?.Message ?? "",
            Addr = node.Status?.Addr ?? "",
        },
        ManagerStatus = node.ManagerStatus is { } manager
            ? new DockerManagerStatus
            {
                Leader = manager.Leader,
                Reachability = EnumText.Write(manager.Reachability),
                Addr = manager.Addr,
            }
            : null,
    }.WithIdAndTimes(node);

    /// <summary>Converts the spec of a node.</summary>
    /// <param name="spec">The spec from the client.</param>
    /// <returns>The spec without the membership, because Docker's API does not have it.</returns>
    /// <exception cref="EngineApiException">The role or the availability is missing, or not valid.</exception>
    public static NodeSpec ToSpec(DockerNodeSpec spec) => new()
    {
        Annotations = ObjectMapping.ToAnnotations(spec.Name, spec.Labels),
        DesiredRole = EnumText.TryRead(spec.Role, out NodeRole role)
            ? role
            : throw EngineApiException.BadRequest($"invalid Role: \"{spec.Role}\""),
        Availability = EnumText.TryRead(spec.Availability, out NodeSpec.Types.Availability availability)
            ? availability
            : throw EngineApiException.BadRequest($"invalid Availability: \"{spec.Availability}\""),
    };

    private static DockerNodeDescription ToDocker(NodeDescription description) => new()
    {
        Hostname = description.Hostname,
        Platform = new DockerPlatform
        {
            Architecture = description.Platform?.Architecture ?? "",
            Os = description.Platform?.Os ?? "",
        },
        Resources = description.Resources is { } resources ? ResourceMapping.ToDocker(resources) : new DockerResources(),
        Engine = new DockerEngineDescription
        {
            EngineVersion = description.Engine?.EngineVersion ?? "",
            Labels = ObjectMapping.GetUserLabels(description.Engine?.Labels),

            // Docker has no plugins for runtimes.
            Plugins =
            [
                .. (description.Engine?.Plugins ?? []).Where(static p => p.Type != RuntimeNames.PluginType)
                    .Select(static p => new DockerPluginDescription { Type = p.Type, Name = p.Name }),
            ],
        },
        TlsInfo = new DockerTlsInfo
        {
            TrustRoot = description.TlsInfo?.TrustRoot.ToStringUtf8() ?? "",
            CertIssuerSubject = description.TlsInfo?.CertIssuerSubject.ToByteArray(),
            CertIssuerPublicKey = description.TlsInfo?.CertIssuerPublicKey.ToByteArray(),
        },
        CsiInfo = [.. description.CsiInfo.Select(static c => new DockerNodeStorage
        {
            PluginName = c.PluginName,
            NodeId = c.NodeId,
            MaxVolumesPerNode = c.MaxVolumesPerNode,
            AccessibleTopology = c.AccessibleTopology is { } topology
                ? new DockerTopology { Segments = ObjectMapping.ToMap(topology.Segments) }
                : null,
        })],
    };
}
