// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Runs DNS servers on the load balancer addresses of networks that have externally managed endpoints. A query's source address identifies
/// the task, and therefore the names it can resolve. Other clients see only that network's names. Not thread-safe.
/// </summary>
internal sealed class BalancerDnsServers(DnsServerOptions options, DnsNetworks names) : IAsyncDisposable
{
    private const int DnsPort = 53;

    // The largest response size that avoids fragmentation (DNS Flag Day 2020).
    private const int MaxUdpBytes = 1232;
    private readonly Dictionary<(string Namespace, IPAddress Address), (NetworkNamespace Namespace, DnsServer Server)> _servers = [];
    private readonly List<Task> _stopping = [];

    public IEnumerable<(DnsServer Server, IPAddress? ForwardingAddress)> Running =>
        _servers.Values.Select(static s => (s.Server, (IPAddress?)null));

    /// <summary>
    /// Starts, updates and stops servers to match the desired state. The load balancer addresses must already be assigned.
    /// </summary>
    public void Update(HostNetworks desired, Func<string, NetworkNamespace> open, ICollection<Exception> failures)
    {
        OverlayNetwork[] networks = [.. desired.Networks.Where(static n => n.Endpoints.Any(static e => e.IsExternal))];
        HashSet<(string, IPAddress)> needed =
        [
            .. networks.SelectMany(n => n.BalancerAddresses.Select(a => (OverlayPlan.SandboxOf(desired.Owner, n), a))),
        ];
        foreach ((string, IPAddress) gone in _servers.Keys.Except(needed).ToArray())
        {
            Stop(gone);
        }

        if (networks.Length == 0)
        {
            return;
        }

        HashSet<string> closed =
        [
            .. networks.SelectMany(static n => n.Endpoints).Where(static e => e.IsInternal).Select(static e => e.Name),
        ];
        HashSet<string> pending =
        [
            .. networks.SelectMany(static n => n.Endpoints).Where(static e => e.AreDnsAliasesPending).Select(static e => e.Name),
        ];
        Dictionary<string, DnsZone> tasks = names
            .GetNamesOfTasks(desired, static e => e.IsExternal ? e.Name : "")
            .ToDictionary(
                static t => t.Key,
                t => new DnsZone(t.Value) { IsClosed = closed.Contains(t.Key), IsIncomplete = pending.Contains(t.Key) },
                StringComparer.Ordinal
            );
        foreach (OverlayNetwork network in networks)
        {
            var zones = new Dictionary<IPAddress, DnsZone>();
            foreach (OverlayEndpoint endpoint in network.Endpoints.Where(static e => e.IsExternal))
            {
                foreach (IPAddress address in endpoint.Addresses)
                {
                    zones[address] = tasks[endpoint.Name];
                }
            }

            foreach (IPAddress address in network.BalancerAddresses)
            {
                try
                {
                    DnsServer server = GetOrStart(OverlayPlan.SandboxOf(desired.Owner, network), address, open);

                    // An unknown client could be an internal task sending from its address on another network.
                    DnsNetwork[] known = network.HasNames ? [names.GetNames(network)] : [];
                    server.Zone = new DnsZone(known) { IsClosed = network.Endpoints.Any(static e => e.IsInternal) };
                    server.ClientZones = zones;
                    server.Upstreams = desired.DnsServers ?? options.Upstreams;
                }
                catch (Exception e) when (e is IOException or SocketException)
                {
                    failures.Add(new IOException($"The DNS server at {address} for network {network.Name} is not running: {e.Message}", e));
                }
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach ((string, IPAddress) at in _servers.Keys.ToArray())
        {
            Stop(at);
        }

        foreach (Task ending in _stopping)
        {
            await ending;
        }
    }

    private DnsServer GetOrStart(string sandbox, IPAddress address, Func<string, NetworkNamespace> open)
    {
        NetworkNamespace ns = open(sandbox);
        if (_servers.TryGetValue((sandbox, address), out (NetworkNamespace Namespace, DnsServer Server) known))
        {
            if (known.Namespace.IsSame(ns))
            {
                ns.Dispose();
                return known.Server;
            }

            // The namespace was deleted externally and has been recreated.
            Stop((sandbox, address));
        }

        try
        {
            (Socket udp, Socket tcp) = ns.Run(() => DnsServer.Listen(new IPEndPoint(address, DnsPort), sharesPort: true));
            DnsServerOptions own = options.Copy();
            own.MaxUdpBytes = Math.Min(own.MaxUdpBytes, MaxUdpBytes);
            var server = new DnsServer(udp, tcp, DnsZone.Empty, own);
            _servers.Add((sandbox, address), (ns, server));
            return server;
        }
        catch
        {
            ns.Dispose();
            throw;
        }
    }

    private void Stop((string Namespace, IPAddress Address) at)
    {
        _servers.Remove(at, out (NetworkNamespace Namespace, DnsServer Server) gone);
        gone.Namespace.Dispose();
        _stopping.RemoveAll(static e => e.IsCompletedSuccessfully);
        _stopping.Add(gone.Server.DisposeAsync().AsTask());
    }
}
