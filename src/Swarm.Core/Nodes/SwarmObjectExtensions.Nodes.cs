// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

public static partial class SwarmObjectExtensions
{
    /// <summary>
    /// Gets a node's software version. It is empty for Docker Engines, SwarmKit nodes, and nodes that have not reported yet.
    /// </summary>
    public static string GetVersion(this Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Description?.Engine?.Labels.TryGetValue(NodeProcesses.VersionLabel, out string? version) == true ? version : "";
    }

    /// <summary>Gets the IP address at which a node's ports can be reached, or an empty string if it has never connected.</summary>
    public static string GetAdvertisedAddress(this Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return ReportedAddress.Select(node, ReportedAddress.AdvertisedLabel);
    }

    /// <summary>Describes what is wrong with a node, such as a full disk. Returns an empty string if no problem is known.</summary>
    public static string GetProblem(this Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        if (OtherCluster.Find(node.Spec?.Annotations) is { } other)
        {
            return other.Problem;
        }

        return node.Description.GetProblem() is { Length: > 0 } problem ? problem : node.GetHostnameProblem();
    }

    /// <summary>Gets whether a node is down, or its process appears to have exited without announcing a shutdown.</summary>
    public static bool AppearsLost(this Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Status?.State == NodeStatus.Types.State.Down || node.HasExited();
    }

    /// <summary>Gets whether automatic rebalancing may move work to and from a node: it is active, and has not opted out.</summary>
    public static bool AllowsAutomaticMoves(this Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return (node.Spec?.Availability ?? NodeSpec.Types.Availability.Active) == NodeSpec.Types.Availability.Active
            && node.Description?.Engine?.Labels.ContainsKey(RebalanceLabels.Engine) != true;
    }

    /// <summary>
    /// Finds stale entries in the full list of nodes: those that are down and whose host name now belongs to a newer node.
    /// </summary>
    /// <returns>Advice for the operator, keyed by the ID of the stale node.</returns>
    public static IReadOnlyDictionary<string, string> FindReplaced(this IEnumerable<Node> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        var replaced = new Dictionary<string, string>(StringComparer.Ordinal);
        IEnumerable<IGrouping<string, Node>> nodesByHostname = nodes.GroupBy(
            static n => n.Description?.Hostname ?? "",
            StringComparer.OrdinalIgnoreCase
        );
        foreach (IGrouping<string, Node> machine in nodesByHostname)
        {
            Node newest = machine.MaxBy(static n =>
                (n.Meta?.CreatedAt.ToTime() ?? default, n.Status?.State != NodeStatus.Types.State.Down)
            )!;
            if (newest.GetConfirmedHostname().Length == 0 || newest.Status?.State == NodeStatus.Types.State.Down)
            {
                continue;
            }

            foreach (Node former in machine.Where(n => n.Id != newest.Id && n.Status?.State == NodeStatus.Types.State.Down))
            {
                string demote = former.Spec?.DesiredRole == NodeRole.Manager ? $"\"swarmctl node demote {former.Id}\", then " : "";
                replaced.Add(
                    former.Id,
                    $"node {newest.Id} joined later with the same host name. If it is the same machine, run {demote}\"swarmctl node rm "
                        + $"{former.Id}\" (in C#: Nodes.RemoveAsync)"
                );
            }
        }

        return replaced;
    }
}
