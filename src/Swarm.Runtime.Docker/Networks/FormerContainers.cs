// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>A container that the node started under a former ID.</summary>
internal sealed record FormerContainer(string Id, string NodeId, string TaskId, bool IsWorkspace);

/// <summary>Pure functions that find containers left over from a node's former IDs.</summary>
internal static class FormerContainers
{
    /// <summary>
    /// Finds leftover containers. Each node on a machine has a unique driver, so any other node ID found on a container or network with
    /// this driver is a former ID.
    /// </summary>
    /// <param name="driver">The node's network driver.</param>
    /// <param name="current">The node's current IDs.</param>
    /// <param name="containers">The engine's containers.</param>
    /// <param name="networks">The engine's networks.</param>
    public static IReadOnlyList<FormerContainer> Find(
        string driver,
        IReadOnlyCollection<string> current,
        IEnumerable<ContainerListResponse> containers,
        IEnumerable<NetworkResponse> networks
    )
    {
        FormerContainer[] all =
        [
            .. containers.Select(static c => new FormerContainer(
                c.ID,
                LabelOf(c.Labels, ContainerLabels.Owner),
                LabelOf(c.Labels, ContainerLabels.TaskId),
                ContainerLabels.IsWorkspace(c.Labels)
            )),
        ];
        HashSet<string> former = new(
            containers
                .Where(c => LabelOf(c.Labels, ContainerLabels.Driver) == driver)
                .Select(static c => LabelOf(c.Labels, ContainerLabels.Owner))
                .Concat(networks.Where(n => n.Driver == driver).Select(static n => LabelOf(n.Labels, ContainerLabels.Owner))),
            StringComparer.Ordinal
        );
        former.ExceptWith(current);
        return [.. all.Where(c => c.NodeId.Length > 0 && c.TaskId.Length > 0 && former.Contains(c.NodeId))];
    }

    private static string LabelOf(IDictionary<string, string> labels, string name) =>
        labels is not null && labels.TryGetValue(name, out string value) ? value ?? "" : "";
}
