// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client.Internal;

/// <summary>Explains whether the tasks of a service see the addresses of the clients of a published port. Pure.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClientAddressReports
{
    /// <summary>Gets why some or all connections to a published port have a translated address.</summary>
    /// <param name="port">One of its published ports.</param>
    /// <param name="nodes">All nodes.</param>
    /// <param name="tasks">The tasks of the service. Other tasks are ignored.</param>
    /// <returns>A part of a sentence that can follow "because". Empty if the tasks see the addresses of the clients.</returns>
    public static string WhyTranslated(Service service, PortConfig port, IEnumerable<Node> nodes, IEnumerable<ClusterTask> tasks)
    {
        if (port.PublishMode == PortConfig.Types.PublishMode.Host)
        {
            return "";
        }

        PublishOptions options = PublishOptions.Get(service.Spec?.Annotations, port);
        if (!options.KeepsAddress)
        {
            return "keep-address=false is set";
        }

        // With local=true, no connection leaves its node. This works with each kernel and each version. Docker Engines ignore the option.
        if (
            !options.IsLocal
            && tasks
                .Where(t => t.ServiceId == service.Id && t.DesiredState <= TaskState.Running)
                .Select(ClientAddresses.WhyTranslated)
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
            group NameText.Of(node) by ClientAddresses.WhyTranslated(node) into names
            where names.Key.Length > 0
            select $"{NameText.List([.. names])} ({names.Key})",
        ];
        return reasons.Length > 0 ? $"these nodes cannot keep addresses: {string.Join(", ", reasons)}" : "";
    }
}
