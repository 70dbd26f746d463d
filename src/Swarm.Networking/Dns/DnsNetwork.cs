// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Swarm.Networking.Dns;

/// <summary>
/// The DNS names of all services and tasks in a network. Immutable and thread-safe. Create a new instance whenever the network changes, and
/// share it across all task zones on the machine.
/// </summary>
public sealed partial class DnsNetwork
{
    private readonly Dictionary<byte[], DnsAddresses> _names = new(DnsNameComparer.Instance);
    private readonly Dictionary<byte[], DnsAddresses>.AlternateLookup<ReadOnlySpan<byte>> _bySpan;

    /// <summary>Builds the forward and reverse lookup entries for a network's services and tasks.</summary>
    /// <param name="name">The network name. A service named <c>web</c> also resolves as <c>web.NETWORK</c>.</param>
    /// <param name="services">The services in this network.</param>
    /// <param name="tasks">Optional tasks that resolve only by task name, not through a service name.</param>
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

    /// <summary>Gets the network name.</summary>
    public string Name { get; }

    /// <summary>Gets the number of names, including reverse lookup names.</summary>
    public int Count => _names.Count;

    /// <summary>The encoded network name, without the terminating zero.</summary>
    internal byte[] Suffix { get; }

    /// <summary>Looks up an encoded name, which must not include the terminating zero.</summary>
    internal bool TryFind(ReadOnlySpan<byte> name, out DnsAddresses? addresses) => _bySpan.TryGetValue(name, out addresses);

    /// <summary>Creates a network that contains only aliases for this network's names, skipping invalid and unknown ones.</summary>
    internal DnsNetwork CreateAliases(IReadOnlyDictionary<string, string> aliases)
    {
        var created = new DnsNetwork(Name, []);
        foreach ((string alias, string target) in aliases)
        {
            if (IsName(alias) && IsName(target) && _names.TryGetValue(Encode(target), out DnsAddresses? addresses))
            {
                created.Add(alias, addresses);
            }
        }

        return created;

        static bool IsName(string name) => name is not ("" or ".") && DnsName.IsValid(name);
    }

    /// <summary>Reads a network of a <see cref="DnsTable"/>.</summary>
    internal static DnsNetwork Read(BinaryReader reader)
    {
        byte[] ReadBytes() => reader.ReadBytes(reader.Read7BitEncodedInt());
        var network = new DnsNetwork(reader.ReadString(), []);
        for (int count = reader.ReadInt32(); count > 0; count--)
        {
            network._names.Add(ReadBytes(), new DnsAddresses(ReadBytes(), ReadBytes(), ReadBytes()));
        }

        return network;
    }

    internal void Write(BinaryWriter writer)
    {
        writer.Write(Name);
        writer.Write(_names.Count);
        foreach ((byte[] name, DnsAddresses addresses) in _names)
        {
            foreach (byte[] bytes in (ReadOnlySpan<byte[]>)[name, addresses.IPv4, addresses.IPv6, addresses.Target])
            {
                writer.Write7BitEncodedInt(bytes.Length);
                writer.Write(bytes);
            }
        }
    }

    private static byte[] Encode(string name) =>
        DnsName.Encode(name) is { Length: > 1 } bytes
            ? bytes[..^1]
            : throw new ArgumentException("The root ('.') cannot be the name of a network, a service or a task.", nameof(name));
}

/// <summary>The addresses that a name resolves to, in DNS wire format.</summary>
/// <param name="IPv4">All IPv4 addresses, 4 bytes each.</param>
/// <param name="IPv6">All IPv6 addresses, 16 bytes each.</param>
/// <param name="Target">The PTR target name for a reverse lookup; otherwise, empty.</param>
internal sealed record DnsAddresses(byte[] IPv4, byte[] IPv6, byte[] Target)
{
    public static readonly DnsAddresses None = new([], [], []);

    /// <summary>Packs addresses into wire format.</summary>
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

/// <summary>Compares encoded names case-insensitively. Label length bytes never exceed 63, so they can't be mistaken for letters.</summary>
internal sealed class DnsNameComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
{
    public static readonly DnsNameComparer Instance = new();

    private const ulong GoldenRatio = 0x9E3779B97F4A7C15;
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
        value *= GoldenRatio;
        return value ^ (value >> 32);
    }
}
