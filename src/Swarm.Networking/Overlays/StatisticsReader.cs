// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Conntrack;
using Swarm.Networking.Ipvs;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>Reads connection counts from a network's namespace.</summary>
internal static class StatisticsReader
{
    public static IEnumerable<BackendStatistics> Read(OverlayNetwork network, NamespaceKernel kernel, bool hasIpvs)
    {
        Dictionary<IPAddress, (long Active, long All)> counts = hasIpvs ? FromIpvs(kernel.Ipvs) : FromConnections(kernel);
        return network.Services.SelectMany(s =>
            s.Backends.SelectMany(b =>
                b.Addresses.Select(a =>
                {
                    (long active, long all) = counts.GetValueOrDefault(a);
                    return new BackendStatistics
                    {
                        Network = network.Name,
                        Service = s.Name,
                        Backend = b.Name,
                        Address = a,
                        ActiveConnections = active,
                        Connections = all,
                    };
                })
            )
        );
    }

    /// <summary>Counts the open connections that a network's load balancer has routed to service tasks.</summary>
    /// <param name="ns">The network's namespace.</param>
    /// <param name="isDirectReturn">
    /// Whether replies bypass the load balancer, in which case only IPVS knows which connections are open.
    /// </param>
    /// <param name="counts">
    /// The running totals to add to, keyed by <see cref="OverlayService.Id"/> and <see cref="OverlayBackend.Name"/>.
    /// </param>
    public static void CountOpen(
        NetworkNamespace ns,
        IEnumerable<OverlayService> services,
        bool isDirectReturn,
        Dictionary<(string Service, string Backend), long> counts
    )
    {
        var owners = new Dictionary<IPAddress, (string Service, string Backend)>();
        foreach (OverlayService service in services)
        {
            foreach (OverlayBackend backend in service.Backends)
            {
                foreach (IPAddress address in backend.Addresses)
                {
                    owners[address] = (service.Id, backend.Name);
                }
            }
        }

        void Add(IPAddress task, long count)
        {
            if (count > 0 && owners.TryGetValue(task, out (string, string) id))
            {
                counts[id] = counts.GetValueOrDefault(id) + count;
            }
        }

        if (isDirectReturn)
        {
            using IpvsClient ipvs = ns.Run(static () => new IpvsClient());
            foreach ((IPAddress task, (long active, _)) in FromIpvs(ipvs))
            {
                Add(task, active);
            }

            return;
        }

        // A connection without DNAT was load-balanced by another host and is counted there.
        using ConntrackClient client = ns.Run(static () => new ConntrackClient());
        client.ReadConnections(onlyOpen: true, c =>
            Add(c.Reply.Source.Address, c.Reply.Source.Address.Equals(c.Original.Destination.Address) ? 0 : 1)
        );
    }

    private static Dictionary<IPAddress, (long Active, long All)> FromIpvs(IpvsClient ipvs)
    {
        var counts = new Dictionary<IPAddress, (long, long)>();
        foreach (IpvsDestinationStatus status in ipvs.GetServices().SelectMany(s => ipvs.GetDestinations(s.Service.Key)))
        {
            (long active, long all) = counts.GetValueOrDefault(status.Destination.Address);
            counts[status.Destination.Address] = (active + status.ActiveConnections, all + (long)status.Statistics.Connections);
        }

        return counts;
    }

    // The reply source is the task's address, even if the client connected to a virtual IP.
    private static Dictionary<IPAddress, (long Active, long All)> FromConnections(NamespaceKernel kernel)
    {
        var counts = new Dictionary<IPAddress, (long, long)>();
        using ConntrackClient client = kernel.Namespace.Run(static () => new ConntrackClient());

        // Skip connections that are only passing through. The host that load-balanced them counts them.
        foreach (TrackedConnection connection in client.GetConnections().Where(static c => !c.Reply.Source.Equals(c.Original.Destination)))
        {
            (long active, long all) = counts.GetValueOrDefault(connection.Reply.Source.Address);
            counts[connection.Reply.Source.Address] = (active + ((connection.Status & ConntrackStatus.Assured) != 0 ? 1 : 0), all + 1);
        }

        return counts;
    }
}
