// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The failure domain (machine and zone) of a manager or manager candidate.</summary>
/// <param name="address">The node's manager address, as HOST:PORT.</param>
internal sealed class ManagerSite(Node node, string address)
{
    private const string ZoneLabel = "zone";
    private const string Loopback = "localhost";

    // A shared machine is worse than any number of shared zones.
    private const int MachineWeight = 100;

    private readonly string _host = GetHost(address);
    private readonly string _zone = node.Spec?.Annotations?.Labels.GetValueOrDefault(ZoneLabel)
        ?? node.Description?.Engine?.Labels.GetValueOrDefault(ZoneLabel)
        ?? "";

    public Node Node => node;

    /// <summary>Gets whether the address is reachable only from the same machine.</summary>
    public bool IsLoopback => _host == Loopback;

    /// <summary>Gets the offered manager address, or an empty string if the node has not opted in to promotion.</summary>
    /// <remarks>Ignoring a reserved worker's offer also keeps it from posing as the successor of a manager that is down.</remarks>
    public static string GetOfferedAddress(Node node) =>
        node.IsReservedWorker() ? "" : node.Description?.Engine?.Labels.GetValueOrDefault(NodeProcesses.ManagerAddressLabel) ?? "";

    /// <summary>
    /// Gets a machine key (address and host name) that a node shares with its successor, or an empty string if the machine cannot be
    /// identified.
    /// </summary>
    public static string GetMachine(Node? node)
    {
        if (string.IsNullOrEmpty(node?.Description?.Hostname))
        {
            return "";
        }

        string? offered = GetOfferedAddress(node);
        bool hasPort = !string.IsNullOrEmpty(offered) && !offered.EndsWith(":0", StringComparison.Ordinal);
        return hasPort ? $"{offered} {node.Description.Hostname.ToUpperInvariant()}" : "";
    }

    /// <summary>
    /// Determines whether a node's machine has rejoined as a different node because its state directory was wiped or rolled back.
    /// </summary>
    /// <param name="former">A node that is DOWN.</param>
    /// <param name="next">A node that is READY.</param>
    /// <param name="maxOverlap">
    /// How long the two nodes may have coexisted, measured from the later join to the former node's last update.
    /// </param>
    public static bool IsSuccessor(Node former, Node next, TimeSpan maxOverlap)
    {
        // Distinct processes on one machine can share a host name, but they either use different ports or have run concurrently.
        DateTimeOffset? lastChange = former.Meta?.UpdatedAt.ToTime();
        bool hasOverlappedBriefly =
            lastChange - next.Meta?.CreatedAt.ToTime() < maxOverlap || lastChange - former.Meta?.CreatedAt.ToTime() < maxOverlap;
        return GetMachine(former) is { Length: > 0 } machine && machine == GetMachine(next) && hasOverlappedBriefly;
    }

    /// <summary>
    /// Scores how much this site has in common with the others. Zero means it shares no machine or zone with any of them.
    /// </summary>
    public int Overlap(IEnumerable<ManagerSite> sites) =>
        sites
            .Where(other => other != this)
            .Sum(other =>
                (other._host == _host ? MachineWeight : 0)
                + (HaveSameName(other.Node, node) ? MachineWeight : 0)
                + (other._zone == _zone ? 1 : 0)
            );

    /// <summary>Determines whether another site has the same host, host name and zone.</summary>
    public bool IsSameAs(ManagerSite other) =>
        _host == other._host && _zone == other._zone && node.Description?.Hostname == other.Node.Description?.Hostname;

    private static bool HaveSameName(Node a, Node b) =>
        a.Description?.Hostname is { Length: > 0 } name && name.Equals(b.Description?.Hostname, StringComparison.OrdinalIgnoreCase);

    private static string GetHost(string address)
    {
        string host = address[..Math.Max(0, address.LastIndexOf(':'))];
        return IPAddress.TryParse(host, out IPAddress? ip) && IPAddress.IsLoopback(ip) ? Loopback : host;
    }
}
