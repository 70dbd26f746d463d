// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Networking.Internal;

namespace Swarm.Networking.Dns;

/// <summary>
/// The names of all services and tasks in one network. Immutable and thread-safe. Create one instance for each change, and share it between
/// the zones of all tasks on the machine.
/// </summary>
public sealed partial class DnsNetwork
{
    private readonly Dictionary<byte[], DnsAddresses> _names = new(DnsNameComparer.Instance);
    private readonly Dictionary<byte[], DnsAddresses>.AlternateLookup<ReadOnlySpan<byte>> _bySpan;

    /// <summary>Creates the names of all services and tasks in a network, and the reverse lookup of their addresses.</summary>
    /// <param name="name">The name of the network. A service <c>web</c> can also be found as <c>web.NETWORK</c>.</param>
    /// <param name="services">The services in this network.</param>
    /// <param name="tasks">Tasks that clients find by their own names, but not by the name of a service. Default: null, which means none.</param>
    /// <exception cref="ArgumentException">A name is not a valid DNS name. See <see cref="DnsName.IsValid"/>.</exception>
    public DnsNetwork(string name, IEnumerable<DnsService> services, IEnumerable<DnsTask>? tasks = null)
    {
        ArgumentNullException.ThrowIfNull(services);
        Name = name;
        Suffix = Encode(name);
        foreach (DnsService service in services)
        {
            Add(service);
        }

        foreach (DnsTask task in tasks ?? [])
        {
            Add(task);
        }

        _bySpan = _names.GetAlternateLookup<ReadOnlySpan<byte>>();
    }

    /// <summary>The name of the network.</summary>
    public string Name { get; }

    /// <summary>The number of names, including the names for reverse lookup.</summary>
    public int Count => _names.Count;

    /// <summary>The encoded name of the network, without the zero at the end.</summary>
    internal byte[] Suffix { get; }

    /// <summary>Finds an encoded name. The name must not have a zero at the end.</summary>
    internal bool TryFind(ReadOnlySpan<byte> name, out DnsAddresses? addresses) => _bySpan.TryGetValue(name, out addresses);

    private static byte[] Encode(string name) =>
        DnsName.Encode(name) is { Length: > 1 } bytes
            ? bytes[..^1]
            : throw new ArgumentException("The root ('.') cannot be the name of a network, a service or a task.", nameof(name));
}

/// <summary>The addresses that a name resolves to, in the format of DNS records.</summary>
/// <param name="IPv4">All IPv4 addresses, 4 bytes each.</param>
/// <param name="IPv6">All IPv6 addresses, 16 bytes each.</param>
/// <param name="Target">For a reverse lookup, the name of the address. Otherwise empty.</param>
internal sealed record DnsAddresses(byte[] IPv4, byte[] IPv6, byte[] Target)
{
    public static readonly DnsAddresses None = new([], [], []);

    /// <summary>Converts addresses to bytes.</summary>
    public static DnsAddresses Create(IReadOnlyCollection<IPAddress> addresses)
    {
        int ipv6Count = addresses.Count(static a => a.AddressFamily == AddressFamily.InterNetworkV6);
        byte[] ipv4 = new byte[(addresses.Count - ipv6Count) * 4],
            ipv6 = new byte[ipv6Count * 16];
        int ipv4Length = 0,
            ipv6Length = 0;
        foreach (IPAddress address in addresses)
        {
            _ =
                address.AddressFamily == AddressFamily.InterNetworkV6
                    ? address.TryWriteBytes(ipv6.AsSpan(ipv6Length), out int written) && (ipv6Length += written) > 0
                    : address.TryWriteBytes(ipv4.AsSpan(ipv4Length), out written) && (ipv4Length += written) > 0;
        }

        return addresses.Count == 0 ? None : new DnsAddresses(ipv4, ipv6, []);
    }

    /// <summary>Combines two sets of addresses and removes duplicates.</summary>
    public DnsAddresses Union(DnsAddresses others) =>
        ReferenceEquals(this, others) ? this : Create([.. All().Union(others.All())]) with { Target = Target };

    private IEnumerable<IPAddress> All() => IPv4.Chunk(4).Concat(IPv6.Chunk(16)).Select(static b => new IPAddress(b));
}

/// <summary>
/// Compares encoded names and ignores the case of letters. The length of a label is at most 63, so its byte is never mistaken for a letter.
/// </summary>
internal sealed class DnsNameComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    public static readonly DnsNameComparer Instance = new();

    private const ulong Odd = 0x9E3779B97F4A7C15;
    private const ulong LowerCase = 0x2020202020202020;

    public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();

    public bool Equals(byte[]? x, byte[]? y) => Ascii.EqualsIgnoreCase(x, y);

    public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => Ascii.EqualsIgnoreCase(alternate, other);

    public int GetHashCode(byte[] obj) => GetHashCode((ReadOnlySpan<byte>)obj);

    public int GetHashCode(ReadOnlySpan<byte> alternate)
    {
        ulong hash = (ulong)alternate.Length;
        for (; alternate.Length >= sizeof(ulong); alternate = alternate[sizeof(ulong)..])
        {
            hash = Mix(hash ^ (BinaryPrimitives.ReadUInt64LittleEndian(alternate) | LowerCase));
        }

        ulong last = 0;
        foreach (byte b in alternate)
        {
            last = (last << 8) | b | 0x20;
        }

        return (int)(Mix(hash ^ last) >> 32);
    }

    private static ulong Mix(ulong value)
    {
        value *= Odd;
        return value ^ (value >> 32);
    }
}
