// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>Diagnoses unresponsive published ports. Has no side effects.</summary>
internal static class PortDiagnosis
{
    /// <summary>Finds the problems.</summary>
    /// <param name="nodes">The per-node results, from each node probing its own ports.</param>
    /// <param name="ports">The results of probing from this machine.</param>
    /// <param name="all">All nodes in the cluster.</param>
    /// <returns>The problems, at most one per service port and cause.</returns>
    public static IEnumerable<NetworkProblem> Find(
        IReadOnlyList<NodeCheckResults> nodes,
        IReadOnlyList<PublishedPortResult> ports,
        IReadOnlyList<Node> all
    )
    {
        IEnumerable<IGrouping<(string, PortConfig), PublishedPortResult>> resultsByPort = ports.GroupBy(static p =>
            (p.Target.Service.Id, p.Target.Port)
        );
        foreach (IGrouping<(string, PortConfig), PublishedPortResult> port in resultsByPort)
        {
            PublishedPortResult[] closed = [.. port.Where(static p => p.Error.Length > 0)];
            if (closed.Length == 0)
            {
                continue;
            }

            PublishedPortTarget target = closed[0].Target;
            string what = $"port {Number(target)} of {NetworkCheckPlan.NameOf(target.Service)}";
            if (PortReports.FindMissingAddress(target.Service, target.Port, all) is { } address)
            {
                yield return new NetworkProblem(
                    $"{what} is not published because no node has the address {address}",
                    NetworkDiagnosis.OwnerOf(target.Service),
                    "publish the port on a node's address, or without an address"
                );
                continue;
            }

            string[] open = [.. closed.Where(p => IsOpenInside(nodes, p.Target)).Select(static p => p.Target.Place)];
            if (open.Length > 0)
            {
                yield return new NetworkProblem(
                    $"{what} responds on {NameText.List(open)}, but not to this machine",
                    $"the administrator of the firewalls between this machine and {NameText.List(open)}",
                    $"allow TCP port {Number(target)}"
                );
            }

            string[] silent = [.. closed.Select(static p => p.Target.Place).Except(open)];
            if (silent.Length == port.Count())
            {
                yield return new NetworkProblem(
                    $"{what} is not accepting connections on any node: {closed[0].Error}",
                    NetworkDiagnosis.OwnerOf(target.Service),
                    NetworkDiagnosis.ListenAdvice(target.Service, (int)target.Port.TargetPort)
                );
            }
            else if (silent.Length > 0)
            {
                yield return new NetworkProblem(
                    $"{what} is not responding on {NameText.List(silent)}: {closed[^1].Error}",
                    NetworkDiagnosis.AdministratorOf(NameText.List(silent)),
                    $"check that no other program there uses the port: 'ss -ltnp sport = {Number(target)}'. Also check its firewall"
                );
            }
        }
    }

    private static string Number(PublishedPortTarget target) => target.EndPoint.Port.ToString(CultureInfo.InvariantCulture);

    // Also false if the node did not probe its own port, in which case only this machine's result counts.
    private static bool IsOpenInside(IReadOnlyList<NodeCheckResults> nodes, PublishedPortTarget target) =>
        nodes
            .Where(n => n.Node.Id == target.NodeId)
            .SelectMany(static n => n.Of(NetworkCheckKind.Port))
            .Any(r => r.Check.Target == Number(target) && r.Error.Length == 0);
}
