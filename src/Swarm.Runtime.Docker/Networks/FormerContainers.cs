// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Containers;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>A container that a node started under an earlier id.</summary>
internal sealed record FormerContainer(string Id, string NodeId, string TaskId);

/// <summary>Finds the containers that a node started under earlier ids. Pure functions.</summary>
internal static class FormerContainers
{
    /// <summary>
    /// Finds the containers. An id belonged to this node if the engine has a container or a network with this id and the driver of the node.
    /// Other nodes on the machine have other drivers.
    /// </summary>
    /// <param name="driver">The driver of the node.</param>
    /// <param name="current">The current ids of the node.</param>
    /// <param name="containers">The containers of the engine.</param>
    /// <param name="networks">The networks of the engine.</param>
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
                LabelOf(c.Labels, ContainerLabels.TaskId)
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
