// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Runs a DNS server at 127.0.0.11 in each local task's namespace. The servers listen on another port and NAT rules redirect queries to
/// them, leaving port 53 free for the task. Not thread-safe.
/// </summary>
internal sealed class TaskDnsServers(DnsServerOptions options, DnsNetworks names) : IAsyncDisposable
{
    private const ushort DnsPort = 53;

    // The kernel remembers each client port's redirect for a while, so a restarted server must get the same port. No service has this one.
    private const ushort ServerPort = 1023;
    private static readonly IPAddress Address = IPAddress.Parse("127.0.0.11");

    // The source address for queries forwarded to an external DNS server, so that they aren't redirected back to us. Task queries come from
    // 127.0.0.1.
    private static readonly IPAddress ForwardingAddress = IPAddress.Parse("127.0.0.12");
    private readonly Dictionary<string, TaskServer> _servers = new(StringComparer.Ordinal);
    private readonly List<Task> _stopping = [];
    private IReadOnlyList<IPEndPoint> _upstreams = [];

    /// <summary>The namespaces that also have an external DNS server, such as a container engine's.</summary>
    public IEnumerable<string> Shared => _servers.Where(static s => s.Value.IsShared).Select(static s => s.Key);

    /// <summary>The servers, each with the address that it forwards from inside its task's namespace, if it does.</summary>
    public IEnumerable<(DnsServer Server, IPAddress? ForwardingAddress)> Running =>
        _servers.Values.Select(static s => (s.Server, s.IsShared ? ForwardingAddress : null));

    /// <summary>Starts, updates and stops servers to match the tasks in the desired state.</summary>
    public void Update(HostNetworks desired, Func<string, NetworkNamespace> open, ICollection<Exception> failures)
    {
        _upstreams = desired.DnsServers ?? options.Upstreams;
        HashSet<string> shared =
        [
            .. desired.Networks.SelectMany(static n => n.Endpoints).Where(static e => e.HasDnsServer).Select(static e => e.Namespace),
        ];

        // The server resolves all of a task's networks, even if only one of them asks for it, so that their precedence stays the same.
        Dictionary<string, DnsNetwork[]> zones = names.GetNamesOfTasks(desired, e =>
            !e.IsExternal || shared.Contains(e.Namespace) ? e.Namespace : ""
        );
        HashSet<string> closed =
        [
            .. desired.Networks.SelectMany(static n => n.Endpoints).Where(static e => e.IsInternal).Select(static e => e.Namespace),
        ];
        HashSet<string> pending =
        [
            .. desired
                .Networks.SelectMany(static n => n.Endpoints)
                .Where(static e => e.AreDnsAliasesPending)
                .Select(static e => e.Namespace),
        ];
        foreach (string gone in _servers.Keys.Except(zones.Keys).ToArray())
        {
            Stop(gone);
        }

        foreach ((string task, DnsNetwork[] zone) in zones)
        {
            try
            {
                var visible = new DnsZone(zone) { IsClosed = closed.Contains(task), IsIncomplete = pending.Contains(task) };
                Update(task, visible, shared.Contains(task), open);
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                failures.Add(e);
            }
        }
    }

    /// <summary>Gets the rules that redirect a task's queries to its server.</summary>
    public IEnumerable<KernelEntry> RulesFor(string task)
    {
        if (!_servers.TryGetValue(task, out TaskServer? found))
        {
            yield break;
        }

        // Redirect queries for the upstream servers too. If the host's /etc/resolv.conf is replaced, the kernel drops the mount that hides
        // it from the task, which then starts using the host's servers.
        IPAddress[] servers = [Address];
        if (!found.IsShared)
        {
            servers =
            [
                .. _upstreams
                    .Where(static u => u.Port == DnsPort && u.AddressFamily == AddressFamily.InterNetwork)
                    .Select(static u => u.Address)
                    .Prepend(Address)
                    .Distinct(),
            ];
        }

        var rules = new List<PacketRule>();
        (IpvsProtocol, IPEndPoint)[] listeners =
        [
            (IpvsProtocol.Udp, found.Server.UdpEndPoint),
            (IpvsProtocol.Tcp, found.Server.TcpEndPoint),
        ];
        PacketHook hook = found.IsShared ? PacketHook.TranslateLocalFirst : PacketHook.TranslateLocal;
        foreach ((IpvsProtocol protocol, IPEndPoint at) in listeners)
        {
            var server = new IPNetwork(Address, 32);
            var target = new PacketTarget(Address, (ushort)at.Port, 1);
            rules.AddRange(
                servers.Select(s => new PacketRule(hook, new PacketAction.Redirect([target]))
                {
                    Source = found.IsShared ? new IPNetwork(IPAddress.Loopback, 32) : null,
                    Destination = new IPNetwork(s, 32),
                    Protocol = protocol,
                    Port = DnsPort,
                })
            );
            rules.Add(
                new PacketRule(PacketHook.TranslateLeaving, new PacketAction.TranslateSource(null, DnsPort))
                {
                    Source = server,
                    Protocol = protocol,
                    SourcePort = (ushort)at.Port,
                }
            );
        }

        yield return new RulesEntry(false, rules);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (string task in _servers.Keys.ToArray())
        {
            Stop(task);
        }

        foreach (Task ending in _stopping)
        {
            await ending;
        }
    }

    private void Update(string task, DnsZone zone, bool isShared, Func<string, NetworkNamespace> open)
    {
        NetworkNamespace ns = open(task);
        IReadOnlyList<IPEndPoint> upstreams = isShared ? [new IPEndPoint(Address, DnsPort)] : _upstreams;
        if (_servers.TryGetValue(task, out TaskServer? known))
        {
            if (known.Namespace.IsSame(ns))
            {
                ns.Dispose();
                known.Server.Zone = zone;
                known.Server.Upstreams = upstreams;
                return;
            }

            Stop(task);
        }

        try
        {
            (Socket udp, Socket tcp) = ns.Run(static () =>
            {
                // 127.0.0.11 is usable only once loopback is up.
                using var links = new LinkClient();
                links.Apply(static b => b.SetLink(1, new LinkSettings { IsUp = true }));
                return Listen();
            });
            DnsServerOptions own = options.Copy();
            own.CreateSocket = isShared ? (type, protocol) => ns.Run(() => CreateSocket(type, protocol)) : null;
            _servers.Add(task, new TaskServer(ns, new DnsServer(udp, tcp, zone, own) { Upstreams = upstreams }, isShared));
        }
        catch
        {
            ns.Dispose();
            throw;
        }
    }

    private static (Socket Udp, Socket Tcp) Listen()
    {
        try
        {
            return DnsServer.Listen(new IPEndPoint(Address, ServerPort), sharesPort: true);
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            // The task uses the port itself.
            return DnsServer.Listen(new IPEndPoint(Address, 0));
        }
    }

    private static Socket CreateSocket(SocketType type, ProtocolType protocol)
    {
        var socket = new Socket(AddressFamily.InterNetwork, type, protocol);
        try
        {
            socket.Bind(new IPEndPoint(ForwardingAddress, 0));
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private void Stop(string task)
    {
        _servers.Remove(task, out TaskServer? gone);
        _stopping.RemoveAll(static e => e.IsCompletedSuccessfully);
        _stopping.Add(gone!.DisposeAsync().AsTask());
    }

    private sealed record TaskServer(NetworkNamespace Namespace, DnsServer Server, bool IsShared) : IAsyncDisposable
    {
        // Stop the server first, because in-flight queries may still open sockets in the namespace.
        public async ValueTask DisposeAsync()
        {
            await Server.DisposeAsync();
            Namespace.Dispose();
        }
    }
}
