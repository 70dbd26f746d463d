// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>Resolves <see cref="SwarmNodeOptions.Peers"/> and finds this node's entry. Thread-safe.</summary>
/// <param name="peers">The validated peer list.</param>
/// <param name="network">Provides name resolution and this machine's addresses.</param>
/// <param name="time">The clock for DNS timeouts.</param>
internal sealed class PeerList(IReadOnlyList<string> peers, MachineNetwork network, TimeProvider time) : IManagerDiscovery
{
    private const int DefaultPort = NodeAddresses.DefaultPeerPort;
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(5);

    private readonly string[] _entries = [.. peers.Select(Normalize).Order(StringComparer.Ordinal)];
    private volatile string _own = "";

    /// <summary>Gets the DNS name that resolves to the peers, or null if they are listed explicitly.</summary>
    public string? DnsName => _entries is [var only] ? HostOf(only) : null;

    /// <summary>Gets whether all peers have loopback addresses.</summary>
    public bool IsLocal => Array.TrueForAll(_entries, static entry => FindLiteral(entry) is { } address && IPAddress.IsLoopback(address));

    /// <summary>Gets the port of the first entry.</summary>
    public int FirstPort => PortOf(_entries[0]);

    /// <summary>Validates a peer list.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the value is not valid.</exception>
    public static void Validate(IReadOnlyList<string> peers)
    {
        string[] entries = [.. peers.Select(Normalize)];
        string? problem;
        if (entries.Length > SwarmNodeOptions.MaxManagers)
        {
            problem = $"has more than {SwarmNodeOptions.MaxManagers} entries. Remove some";
        }
        else if (entries.GroupBy(static e => e).FirstOrDefault(static g => g.Count() > 1) is { } twice)
        {
            problem = $"contains {twice.Key} twice. Remove the duplicate";
        }
        else if (entries is [var only] && FindLiteral(only) is not null)
        {
            problem = $"contains only {only}. List all machines. A single machine needs neither Peers nor Secret";
        }
        else
        {
            problem = null;
        }

        if (problem is not null)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"SwarmNodeOptions.Peers {problem}.");
        }
    }

    /// <summary>Returns all peers as sorted HOST:PORT entries, or an empty list if the DNS name does not currently resolve.</summary>
    public async Task<IReadOnlyList<string>> GetAllAsync(CancellationToken cancellationToken)
    {
        if (DnsName is null)
        {
            return _entries;
        }

        IEnumerable<IPAddress> addresses = await ResolveAsync(_entries[0], cancellationToken);

        // Don't truncate the list, because any address could be the only manager. The DNS response size already bounds it.
        return [.. addresses.Select(address => new IPEndPoint(address, FirstPort).ToString()).Distinct().Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns the other peers, any of which may be a manager.</summary>
    public async ValueTask<IReadOnlyList<string>> GetManagersAsync(CancellationToken cancellationToken = default) =>
        [.. (await GetAllAsync(cancellationToken)).Where(peer => peer != _own)];

    /// <summary>Finds this node's entry and derives its addresses from it. Explicitly configured addresses take precedence.</summary>
    /// <returns>The entry, or null if none currently matches this machine.</returns>
    /// <exception cref="SwarmException">InvalidArgument: more than one entry matches this machine.</exception>
    public async Task<LocalPeer?> FindLocalPeerAsync(EffectiveAddresses options, string nodeName, CancellationToken cancellationToken)
    {
        IReadOnlyList<string> all = await GetAllAsync(cancellationToken);
        Task<IPAddress[]>[] resolving = [.. all.Select(peer => ResolveAsync(peer, cancellationToken))];
        var found = new List<(string Entry, IPAddress[] Addresses)>();
        for (int i = 0; i < resolving.Length; i++)
        {
            found.Add((all[i], await resolving[i]));
        }

        Lazy<IPAddress[]> local = new(network.GetAddresses);
        (string Entry, IPAddress[] Addresses)[] own =
        [
            .. found.Where(peer => IsLocalEntry(peer.Entry, peer.Addresses, options, nodeName, local)),
        ];
        if (own.Length > 1)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"multiple entries in SwarmNodeOptions.Peers refer to this machine: {string.Join(", ", own.Select(static o => o.Entry))}. "
                    + "Give each process its own StateDirectory, and set Addresses.Listen to the IP address and port of its entry."
            );
        }

        bool isUnlisted = own.Length == 0 && DnsName is not null && all.Count > 0;
        if (isUnlisted && GuessLocalEntry(options, found.SelectMany(static p => p.Addresses)) is { } unlisted)
        {
            own = [(unlisted, await ResolveAsync(unlisted, cancellationToken))];
        }

        if (own is not [var (entry, addresses)])
        {
            return null;
        }

        _own = entry;
        int port = PortOf(entry);

        // Take the address family from the other peers, because this host's name may also resolve to unreachable addresses such as
        // 127.0.0.1.
        IPAddress[] others = [.. found.Where(peer => peer.Entry != entry).SelectMany(static peer => peer.Addresses)];
        bool isIPv6 = (others.Length > 0 ? others : addresses) is { Length: > 0 } known && Array.TrueForAll(known, IsIPv6);
        string listen;
        if (options.HasListenPort)
        {
            listen = options.Listen;
        }
        else if (options.Advertise.Length == 0 && FindLiteral(entry) is { } literal)
        {
            listen = new IPEndPoint(literal, port).ToString();
        }
        else if (isIPv6 || addresses.Any(IsIPv6))
        {
            listen = $"[::]:{port}";
        }
        else
        {
            listen = $"0.0.0.0:{port}";
        }

        if (options.Advertise.Length > 0 || !NodeAddresses.IsWildcard(RpcAddress.ParseListen(listen).Address))
        {
            return new LocalPeer(entry, listen, options.Advertise);
        }

        // Clients need an IP address to reach tasks. Skip loopback addresses, which many systems return for their own host name.
        IPAddress? advertised = FindLiteral(entry)
            ?? Array.Find(addresses, a => !IPAddress.IsLoopback(a) && (!isIPv6 || IsIPv6(a)) && local.Value.Contains(a))
            ?? others.Select(network.FindSource).OfType<IPAddress>().FirstOrDefault();
        return new LocalPeer(entry, listen, advertised is null ? "" : new IPEndPoint(advertised, port).ToString());
    }

    private static bool IsIPv6(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6;

    private static bool IsLocalEntry(
        string entry,
        IPAddress[] addresses,
        EffectiveAddresses options,
        string nodeName,
        Lazy<IPAddress[]> local
    )
    {
        string configured;
        if (options.Advertise.Length > 0)
        {
            configured = options.Advertise;
        }
        else if (options.HasListenPort)
        {
            configured = options.Listen;
        }
        else
        {
            configured = "";
        }

        if (configured.Length > 0 && PortOf(configured) != PortOf(entry))
        {
            return false;
        }

        if (
            string.Equals(configured, entry, StringComparison.OrdinalIgnoreCase)
            || string.Equals(HostOf(entry), nodeName, StringComparison.OrdinalIgnoreCase)
        )
        {
            return true;
        }

        if (configured.Length > 0 && FindLiteral(configured) is { } address && !NodeAddresses.IsWildcard(address))
        {
            return addresses.Contains(address);
        }

        return addresses.Any(a => IPAddress.IsLoopback(a) || local.Value.Contains(a));
    }

    // Cached DNS results may predate this host. It only has to be listed to create a cluster, not to join one.
    private string? GuessLocalEntry(EffectiveAddresses options, IEnumerable<IPAddress> peers)
    {
        if (options.Advertise.Length > 0)
        {
            return options.Advertise;
        }

        if (options.HasListenPort && FindLiteral(options.Listen) is { } listen && !NodeAddresses.IsWildcard(listen))
        {
            return options.Listen;
        }

        IPAddress? source = peers.Select(network.FindSource).OfType<IPAddress>().FirstOrDefault();
        return source is null ? null : new IPEndPoint(source, options.HasListenPort ? PortOf(options.Listen) : FirstPort).ToString();
    }

    private static string Normalize(string? peer)
    {
        string text = (peer ?? "").Trim().ToLowerInvariant();
        if (IPEndPoint.TryParse(text, out IPEndPoint? ip))
        {
            return new IPEndPoint(ip.Address, ip.Port == 0 ? DefaultPort : ip.Port).ToString();
        }

        string entry = text.Contains(':', StringComparison.Ordinal) ? text : $"{text}:{DefaultPort}";
        NodeAddresses.RequireHostAndPort(entry, "SwarmNodeOptions.Peers");
        return Uri.CheckHostName(HostOf(entry)) == UriHostNameType.Dns && PortOf(entry) > 0
            ? entry
            : throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{peer}' in SwarmNodeOptions.Peers is not valid. Use one HOST or HOST:PORT in each entry."
            );
    }

    private static string HostOf(string entry) => entry[..entry.LastIndexOf(':')];

    private static int PortOf(string entry) => int.Parse(entry.AsSpan(entry.LastIndexOf(':') + 1), provider: null);

    private static IPAddress? FindLiteral(string entry)
    {
        if (HostOf(entry) == "localhost")
        {
            return IPAddress.Loopback;
        }

        return IPEndPoint.TryParse(entry, out IPEndPoint? ip) ? ip.Address : null;
    }

    // Use IPv6 addresses only if there are no IPv4 ones, so that a dual-stack machine is counted once.
    private async Task<IPAddress[]> ResolveAsync(string entry, CancellationToken cancellationToken)
    {
        try
        {
            IPAddress[] all = FindLiteral(entry) is { } literal
                ? [literal]
                : await network.Resolve(HostOf(entry), cancellationToken).WaitAsync(ResolveTimeout, time, cancellationToken);
            return Array.FindAll(all, static a => a.AddressFamily == AddressFamily.InterNetwork) is { Length: > 0 } preferred
                ? preferred
                : all;
        }
        catch (Exception e) when (e is SocketException or TimeoutException)
        {
            return [];
        }
    }
}

/// <summary>This node's entry in <see cref="SwarmNodeOptions.Peers"/>.</summary>
/// <param name="Entry">The entry, as HOST:PORT.</param>
/// <param name="Listen">The value for <see cref="NodeAddressOptions.Listen"/>.</param>
/// <param name="Advertise">The value for <see cref="NodeAddressOptions.Advertise"/>.</param>
internal sealed record LocalPeer(string Entry, string Listen, string Advertise);
