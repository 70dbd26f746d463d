// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Determines which nodes and tasks preserve client source addresses on published ports. A task can see the real address only if its
/// replies return through the node the client connected to; otherwise that node applies source NAT. All methods are pure.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClientAddresses
{
    /// <summary>
    /// The engine label reported by nodes that support networks. Its value is <see cref="Preserved"/>, or the reason the node applies source
    /// NAT.
    /// </summary>
    public const string Label = "swarm.ext.v1.client-addresses";

    /// <summary>The label value indicating that tasks see real client addresses.</summary>
    public const string Preserved = "kept";

    /// <summary>
    /// Gets the reason source NAT applies to a node's ports and tasks, or an empty string if client addresses are preserved.
    /// </summary>
    public static string GetSourceNatReason(Node node)
    {
        if (node.Description?.Engine is { } engine && engine.Labels.TryGetValue(Label, out string? value) && value.Length > 0)
        {
            return value == Preserved ? "" : value;
        }

        if (DockerWorkers.IsDockerEngine(node))
        {
            return "a Docker Engine in swarm mode";
        }

        return "an older version";
    }

    /// <summary>Gets the reason a task's replies might bypass the ingress network, or an empty string if they go through it.</summary>
    public static string GetSourceNatReason(ClusterTask task)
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

    /// <summary>Determines whether a task is attached to the ingress network.</summary>
    public static bool IsInIngress(ClusterTask task) => NetworksOf(task).Any(static n => n.IsIngress());

    /// <summary>
    /// Gets the subnets of a task's non-ingress networks. Replies to clients in these ranges would be misrouted to those networks.
    /// </summary>
    public static IEnumerable<IPNetwork> GetOtherRanges(ClusterTask task) =>
        NetworksOf(task).Where(static n => !n.IsIngress()).SelectMany(static n => n.GetSubnets());

    private static IEnumerable<Network> NetworksOf(ClusterTask task) => task.Networks.Select(static a => a.Network).OfType<Network>();
}
