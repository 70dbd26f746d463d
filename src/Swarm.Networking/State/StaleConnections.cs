// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Conntrack;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.State;

/// <summary>
/// Deletes conntrack entries that no longer match the rules. NAT rules see only a connection's first packet, so a UDP client that keeps its
/// port would never pick up a change, and TCP SYN retransmissions would keep going to a removed task.
/// </summary>
internal static class StaleConnections
{
    /// <summary>Deletes connections to removed tasks.</summary>
    public static void Delete(NetworkNamespace ns, IEnumerable<BackendEntry> removed)
    {
        using ConntrackClient connections = ns.Run(static () => new ConntrackClient());
        foreach (BackendEntry server in removed)
        {
            connections.RemoveStale(server.Address);
        }
    }

    /// <summary>Deletes UDP flows that predate their redirect rule.</summary>
    public static void Delete(NetworkNamespace ns, RulesEntry? before, RulesEntry after)
    {
        (ushort Port, IPNetwork? Destination)[] added = [.. GetRedirects(after).Except(GetRedirects(before))];
        if (added.Length == 0)
        {
            return;
        }

        // In a flow that wasn't redirected, the reply source equals the original destination.
        using ConntrackClient connections = ns.Run(static () => new ConntrackClient());
        IEnumerable<IPEndPoint> unanswered = connections
            .GetConnections()
            .Where(static c => c.Original.Protocol == ProtocolType.Udp && c.Reply.Source.Equals(c.Original.Destination))
            .Select(static c => c.Reply.Source);
        foreach (IPEndPoint at in unanswered.Distinct().Where(a => added.Any(r => Matches(a, r.Port, r.Destination))).ToArray())
        {
            connections.Remove(at.Address, ProtocolType.Udp, (ushort)at.Port);
        }
    }

    private static bool Matches(IPEndPoint at, ushort port, IPNetwork? destination) =>
        (port == 0 || port == at.Port) && (destination is not { } to || to.Contains(at.Address));

    private static IEnumerable<(ushort Port, IPNetwork? Destination)> GetRedirects(RulesEntry? entry) =>
        (entry?.Rules ?? [])
            .Where(static r =>
                r.Action is PacketAction.Redirect
                && r.Hook == PacketHook.TranslateArriving
                && r.Protocol is IpvsProtocol.Udp or IpvsProtocol.Any
            )
            .Select(static r => (r.Port, r.Destination));
}
