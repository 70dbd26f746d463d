// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client.Internal;

/// <summary>Explains whether a published port preserves client source addresses. Has no side effects.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClientAddressReports
{
    /// <summary>Explains why source NAT applies to some or all connections to a published port.</summary>
    /// <param name="port">One of the service's published ports.</param>
    /// <param name="nodes">All nodes.</param>
    /// <param name="tasks">The service's tasks. Any others are ignored.</param>
    /// <returns>A clause that can follow "because", or an empty string if client addresses are preserved.</returns>
    public static string GetSourceNatReason(Service service, PortConfig port, IEnumerable<Node> nodes, IEnumerable<ClusterTask> tasks)
    {
        if (port.PublishMode == PortConfig.Types.PublishMode.Host)
        {
            return "";
        }

        PublishOptions options = PublishOptions.Get(service.Spec?.Annotations, port);
        if (!options.PreserveClientAddress)
        {
            return "keep-address=false is set";
        }

        // With local=true, connections never leave their node, so any kernel or version preserves addresses. Docker Engines ignore this
        // option.
        if (
            !options.IsLocal
            && tasks
                .Where(t => t.ServiceId == service.Id && t.DesiredState <= TaskState.Running)
                .Select(ClientAddresses.GetSourceNatReason)
                .FirstOrDefault(static r => r.Length > 0)
                is { } ofTask
        )
        {
            return ofTask;
        }

        string[] reasons =
        [
            .. from node in nodes.OrderBy(NameText.Of, StringComparer.Ordinal)
            where node.Status?.State == NodeStatus.Types.State.Ready && node.HasNetworkDriver(NetworkObjects.Overlay)
            where !options.IsLocal || DockerWorkers.IsDockerEngine(node)
            group NameText.Of(node) by ClientAddresses.GetSourceNatReason(node) into names
            where names.Key.Length > 0
            select $"{NameText.List([.. names])} ({names.Key})",
        ];
        return reasons.Length > 0 ? $"these nodes cannot preserve client addresses: {string.Join(", ", reasons)}" : "";
    }
}
