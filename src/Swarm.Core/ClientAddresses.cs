// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Decides which nodes and tasks keep the addresses of the clients of published ports. A task can see such an address only if its replies
/// return to the node that the client called. Otherwise that node translates the address. Pure functions.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClientAddresses
{
    /// <summary>The engine label of a node with networks. Its value is <see cref="Kept"/>, or the reason why the node translates.</summary>
    public const string Label = "swarm.ext.v1.client-addresses";

    /// <summary>The value that says that tasks see the addresses of their clients.</summary>
    public const string Kept = "kept";

    /// <summary>Gets why addresses are translated for connections to the ports of a node, and to its tasks. Empty if they are kept.</summary>
    public static string WhyTranslated(Node node)
    {
        if (node.Description?.Engine is { } engine && engine.Labels.TryGetValue(Label, out string? value) && value.Length > 0)
        {
            return value == Kept ? "" : value;
        }

        if (DockerWorkers.IsDockerEngine(node))
        {
            return "a Docker Engine in swarm mode";
        }

        return "an older version";
    }

    /// <summary>Gets why the replies of a task may not leave through the network for published ports. Empty if they do.</summary>
    public static string WhyTranslated(ClusterTask task)
    {
        if (task.Endpoint?.Ports.Any(static p => p.PublishMode == PortConfig.Types.PublishMode.Host) == true)
        {
            return "the service also has a port with mode=host";
        }

        Network? network = NetworksOf(task).FirstOrDefault(static n => n.IsIngress() ? n.Spec.Internal : n.IsNodeLocal());
        return network is null
            ? ""
            : $"the network {network.Spec?.Annotations?.Name} {(network.IsIngress() ? "is internal" : $"has the driver {network.GetDriver()}")}";
    }

    /// <summary>Gets whether a task is in the network for published ports.</summary>
    public static bool IsInIngress(ClusterTask task) => NetworksOf(task).Any(static n => n.IsIngress());

    /// <summary>Gets the ranges of the other networks of a task. It would send replies to clients in these ranges into these networks.</summary>
    public static IEnumerable<IPNetwork> GetOtherRanges(ClusterTask task) =>
        NetworksOf(task).Where(static n => !n.IsIngress()).SelectMany(static n => n.GetSubnets());

    private static IEnumerable<Network> NetworksOf(ClusterTask task) => task.Networks.Select(static a => a.Network).OfType<Network>();
}
