// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Client;

/// <summary>Detects broken published ports from node descriptions. Has no side effects.</summary>
internal static class PortReports
{
    /// <summary>Finds a service's ingress ports that are not working on some nodes.</summary>
    /// <returns>One message per problem, giving the cause and the fix, without a trailing period.</returns>
    public static IReadOnlyList<string> Find(Service service, IReadOnlyCollection<Node> nodes)
    {
        var problems = new List<string>();
        foreach (PortConfig port in (service.Endpoint?.Ports ?? []).Where(static p => p.PublishMode == PublishMode.Ingress))
        {
            string name = $"port {port.PublishedPort}/{port.Protocol.ToString().ToLowerInvariant()}";
            if (FindMissingAddress(service, port, nodes) is { } address)
            {
                problems.Add($"{name} is not published because no node has the address {address}. Publish it on a node's address");
            }

            problems.AddRange(
                from node in Connected(nodes)
                let reason = NodeProblems.GetPortProblem(node, port)
                where reason.Length > 0 && reason != NodeProblems.NoPortAddress
                group NameText.Of(node) by reason into names
                select $"{name} is not published on {NameText.List([.. names])}: {names.Key}"
            );
        }

        return problems;
    }

    /// <summary>Checks whether a port is published on a host address that no node has.</summary>
    /// <returns>The missing address, or null if a node has it or some nodes have not reported yet.</returns>
    public static IPAddress? FindMissingAddress(Service service, PortConfig port, IEnumerable<Node> nodes)
    {
        Node[] connected = [.. Connected(nodes)];
        return connected.Length > 0 && Array.TrueForAll(connected, n => NodeProblems.GetPortProblem(n, port) == NodeProblems.NoPortAddress)
            ? PublishOptions.Get(service.Spec?.Annotations, port).HostAddress
            : null;
    }

    // Only ready nodes with the overlay driver publish ports.
    private static IEnumerable<Node> Connected(IEnumerable<Node> nodes) =>
        nodes
            .Where(static n => n.Status?.State == NodeStatus.Types.State.Ready && n.HasNetworkDriver(NetworkObjects.Overlay))
            .OrderBy(NameText.Of, StringComparer.Ordinal);
}
