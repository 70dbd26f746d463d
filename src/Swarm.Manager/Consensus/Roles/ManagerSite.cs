// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager.Internal;

/// <summary>The machine and the zone of a manager, or of a node that can become a manager.</summary>
/// <param name="address">The address of its manager, as HOST:PORT.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ManagerSite(Node node, string address)
{
    /// <summary>
    /// The engine label of a node that the leader may promote by itself. The value is the address that the node would advertise as a
    /// manager. Its port is 0 if the node selects a port later.
    /// </summary>
    public const string Label = "swarm.ext.v1.manager-address";

    private const string ZoneLabel = "zone";
    private const string Loopback = "localhost";

    // A shared machine is worse than any number of shared zones.
    private const int MachineWeight = 100;

    private readonly string _host = GetHost(address);
    private readonly string _zone = node.Spec?.Annotations?.Labels.GetValueOrDefault(ZoneLabel)
        ?? node.Description?.Engine?.Labels.GetValueOrDefault(ZoneLabel)
        ?? "";

    internal Node Node => node;

    /// <summary>True if only programs on the same machine can reach the address.</summary>
    internal bool IsLoopback => _host == Loopback;

    /// <summary>Gets the value of <see cref="Label"/>. Empty if the leader must not promote the node.</summary>
    internal static string GetOfferedAddress(Node node) => node.Description?.Engine?.Labels.GetValueOrDefault(Label) ?? "";

    /// <summary>Gets a key that is equal for a node and its successor: the address and the host name. Empty if the node can have none.</summary>
    internal static string GetMachine(Node? node) =>
        node?.Description?.Hostname is { Length: > 0 } name
        && GetOfferedAddress(node) is { Length: > 0 } offered
        && !offered.EndsWith(":0", StringComparison.Ordinal)
            ? $"{offered} {name.ToUpperInvariant()}"
            : "";

    /// <summary>Checks whether the machine of a node is now another node, because it has an empty or an older state directory.</summary>
    /// <param name="former">A node that is DOWN.</param>
    /// <param name="next">A node that is READY.</param>
    /// <param name="maxOverlap">The maximum time from the later join of both nodes to the last change of the former node.</param>
    internal static bool IsSuccessor(Node former, Node next, TimeSpan maxOverlap)
    {
        // Two programs on one machine can have the same host name. They differ in their ports, or they have run at the same time.
        DateTimeOffset? lastChange = former.Meta?.UpdatedAt.ToTime();
        bool hasOverlappedBriefly =
            lastChange - next.Meta?.CreatedAt.ToTime() < maxOverlap || lastChange - former.Meta?.CreatedAt.ToTime() < maxOverlap;
        return GetMachine(former) is { Length: > 0 } machine && machine == GetMachine(next) && hasOverlappedBriefly;
    }

    /// <summary>Measures how much this site shares with other sites. 0: no fault of a machine or of a zone affects two of them.</summary>
    internal int Overlap(IEnumerable<ManagerSite> sites) =>
        sites
            .Where(other => other != this)
            .Sum(other =>
                (other._host == _host ? MachineWeight : 0)
                + (HaveSameName(other.Node, node) ? MachineWeight : 0)
                + (other._zone == _zone ? 1 : 0)
            );

    /// <summary>Checks whether another site has the same overlap with all sites.</summary>
    internal bool IsSameAs(ManagerSite other) =>
        _host == other._host && _zone == other._zone && node.Description?.Hostname == other.Node.Description?.Hostname;

    private static bool HaveSameName(Node a, Node b) =>
        a.Description?.Hostname is { Length: > 0 } name && name.Equals(b.Description?.Hostname, StringComparison.OrdinalIgnoreCase);

    private static string GetHost(string address)
    {
        string host = address[..Math.Max(0, address.LastIndexOf(':'))];
        return IPAddress.TryParse(host, out IPAddress? ip) && IPAddress.IsLoopback(ip) ? Loopback : host;
    }
}
