// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Conntrack;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.State;

/// <summary>
/// Deletes tracked connections that do not match the current rules. The packet filter applies rules only to the first packet of a
/// connection. UDP clients often use the same port for a long time, so without deletion they would not notice new rules. TCP clients repeat
/// the first packet if there is no reply, and must then get another task.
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

    /// <summary>Deletes connections that started before there was a redirect rule for them.</summary>
    public static void Delete(NetworkNamespace ns, RulesEntry? before, RulesEntry after)
    {
        (ushort Port, IPNetwork? Destination)[] added = [.. GetRedirects(after).Except(GetRedirects(before))];
        if (added.Length == 0)
        {
            return;
        }

        // Connections without a redirect end at this host, so their reply source is the original destination.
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
                r is { Action: PacketAction.Redirect, Hook: PacketHook.TranslateArriving, Protocol: IpvsProtocol.Udp or IpvsProtocol.Any }
            )
            .Select(static r => (r.Port, r.Destination));
}
