// SPDX-License-Identifier: Apache-2.0
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Services.Specs;

namespace Swarm.EngineApi.Nodes;

/// <summary>Converts nodes between the control API and the Engine API.</summary>
[Mapper]
[UseStaticMapper(typeof(ValueMapping))]
internal static partial class NodeMapping
{
    /// <summary>Converts a node.</summary>
    public static DockerNode ToDocker(Node node) =>
        new DockerNode
        {
            Spec = new DockerNodeSpec
            {
                Name = node.Spec?.Annotations?.Name ?? "",
                Labels = ObjectMapping.CopyMap(DrainRules.WithDeadline(node.Spec ?? new(), null, null).Annotations?.Labels),
                Role = EnumText.Write(node.Spec?.DesiredRole ?? NodeRole.Worker),
                Availability = EnumText.Write(node.Spec?.Availability ?? NodeSpec.Types.Availability.Active),
            },
            Description = ToDocker(node.Description ?? new NodeDescription()),
            Status = ToDocker(node.Status ?? new NodeStatus()) with { Message = StatusText.WithoutTags(node.Status?.Message) },
            ManagerStatus = ToDocker(node.ManagerStatus),
        }.WithIdAndTimes(node);

    /// <summary>Converts a node spec.</summary>
    /// <returns>The spec with its membership unset, since Docker's API has no such field.</returns>
    /// <exception cref="EngineApiException">The role or availability is missing or invalid.</exception>
    public static NodeSpec ToSpec(DockerNodeSpec spec) =>
        new()
        {
            Annotations = ObjectMapping.ToAnnotations(spec.Name, spec.Labels),
            DesiredRole = EnumText.TryRead(spec.Role, out NodeRole role)
                ? role
                : throw EngineApiException.BadRequest($"invalid Role: \"{spec.Role}\""),
            Availability = EnumText.TryRead(spec.Availability, out NodeSpec.Types.Availability availability)
                ? availability
                : throw EngineApiException.BadRequest($"invalid Availability: \"{spec.Availability}\""),
        };

    private static partial DockerNodeDescription ToDocker(NodeDescription stored);

    private static partial DockerNodeStatus ToDocker(NodeStatus stored);

    private static partial DockerManagerStatus? ToDocker(ManagerStatus? stored);

    private static DockerResources ToDocker(Resources stored) => ResourceMapping.ToDocker(stored);

    private static DockerEngineDescription ToDocker(EngineDescription stored) =>
        new()
        {
            EngineVersion = stored.EngineVersion,
            Labels = ObjectMapping.GetUserLabels(stored.Labels),

            // Docker has no runtime plugin type.
            Plugins = [.. stored.Plugins.Where(static p => p.Type != RuntimeNames.PluginType).Select(ToDocker)],
        };

    private static partial DockerPluginDescription ToDocker(PluginDescription stored);

    private static string ToText(NodeStatus.Types.State stored) => EnumText.Write(stored);

    private static string ToText(RaftMemberStatus.Types.Reachability stored) => EnumText.Write(stored);
}
