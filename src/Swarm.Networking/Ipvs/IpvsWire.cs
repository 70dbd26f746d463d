// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Numerics;
using System.Runtime.InteropServices;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipvs;

/// <summary>Constants and structures for the IPVS generic netlink family, from <c>linux/ip_vs.h</c>.</summary>
internal static class IpvsWire
{
    internal const string Family = "IPVS";
    internal const byte Version = 1;

    private const ushort FamilyV4 = 2;
    private const ushort FamilyV6 = 10;
    private const uint Persistent = 0x1;
    private const uint Hashed = 0x2;
    internal const uint ForwardingMask = 7;

    internal enum Command : byte
    {
        NewService = 1,
        SetService = 2,
        DeleteService = 3,
        GetService = 4,
        NewDestination = 5,
        SetDestination = 6,
        DeleteDestination = 7,
        GetDestination = 8,
        SetConfig = 12,
        GetConfig = 13,
        GetInfo = 15,
        Zero = 16,
        Flush = 17,
    }

    internal enum Top : ushort
    {
        Service = 1,
        Destination = 2,
        TimeoutTcp = 4,
        TimeoutTcpFin = 5,
        TimeoutUdp = 6,
    }

    internal enum Info : ushort
    {
        Version = 1,
        ConnectionTableSize = 2,
    }

    private enum Service : ushort
    {
        Family = 1,
        Protocol = 2,
        Address = 3,
        Port = 4,
        Mark = 5,
        Scheduler = 6,
        Flags = 7,
        Timeout = 8,
        Netmask = 9,
        PersistenceEngine = 11,
        Statistics = 12,
    }

    private enum Destination : ushort
    {
        Address = 1,
        Port = 2,
        Forwarding = 3,
        Weight = 4,
        UpperThreshold = 5,
        LowerThreshold = 6,
        Active = 7,
        Inactive = 8,
        Persistent = 9,
        Family = 11,
        Statistics = 12,
    }

    internal static void Put(NetlinkBatch batch, in IpvsServiceKey key)
    {
        int nest = batch.BeginNest((ushort)Top.Service);
        PutKey(batch, key);
        batch.EndNest(nest);
    }

    internal static void Put(NetlinkBatch batch, IpvsService service)
    {
        int nest = batch.BeginNest((ushort)Top.Service);
        PutKey(batch, service.Key);
        uint persistence = (uint)service.Persistence.TotalSeconds;
        uint flags = (uint)service.Options | (persistence > 0 ? Persistent : 0);
        batch
            .Put((ushort)Service.Scheduler, service.Scheduler)
            .Put((ushort)Service.Flags, new FlagsAndMask(flags, uint.MaxValue))
            .Put((ushort)Service.Timeout, persistence)
            .Put((ushort)Service.Netmask, Netmask(service));
        if (service.PersistenceEngine.Length > 0)
        {
            batch.Put((ushort)Service.PersistenceEngine, service.PersistenceEngine);
        }

        batch.EndNest(nest);
    }

    /// <summary>Writes a destination, or only its identifying attributes if <paramref name="includeSettings"/> is false.</summary>
    internal static void Put(NetlinkBatch batch, IpvsDestination destination, bool includeSettings)
    {
        int nest = batch.BeginNest((ushort)Top.Destination);
        PutAddress(batch, (ushort)Destination.Address, destination.Address);
        batch
            .PutBigEndian((ushort)Destination.Port, destination.Port)
            .Put((ushort)Destination.Family, FamilyOf(destination.Address.AddressFamily));
        if (includeSettings)
        {
            batch
                .Put((ushort)Destination.Forwarding, (uint)destination.Forwarding)
                .Put((ushort)Destination.Weight, destination.Weight)
                .Put((ushort)Destination.UpperThreshold, destination.UpperThreshold)
                .Put((ushort)Destination.LowerThreshold, destination.LowerThreshold);
        }

        batch.EndNest(nest);
    }

    /// <summary>Reads a service. Returns null if the message contains none.</summary>
    internal static IpvsServiceStatus? ReadService(in NetlinkMessage message)
    {
        message.Read<GenericNetlink.Command>(out NetlinkAttributes top);
        foreach (NetlinkAttribute attribute in top)
        {
            if (attribute.Type == (ushort)Top.Service)
            {
                return ReadService(attribute.Nested);
            }
        }

        return null;
    }

    /// <summary>Reads a destination. Returns null if the message contains none.</summary>
    /// <param name="family">
    /// The service's address family, used as a fallback because kernels before 3.18 don't report the destination's.
    /// </param>
    internal static IpvsDestinationStatus? ReadDestination(in NetlinkMessage message, AddressFamily family)
    {
        message.Read<GenericNetlink.Command>(out NetlinkAttributes top);
        foreach (NetlinkAttribute attribute in top)
        {
            if (attribute.Type == (ushort)Top.Destination)
            {
                return ReadDestination(attribute.Nested, FamilyOf(family));
            }
        }

        return null;
    }

    private static IpvsServiceStatus? ReadService(NetlinkAttributes attributes)
    {
        ushort family = FamilyV4;
        IpvsProtocol protocol = IpvsProtocol.Any;
        ushort port = 0;
        uint mark = 0;
        uint flags = 0;
        uint timeout = 0;
        uint netmask = uint.MaxValue;
        string scheduler = "";
        string engine = "";
        ReadOnlySpan<byte> address = default;
        IpvsStatistics statistics = default;
        foreach (NetlinkAttribute attribute in attributes)
        {
            switch ((Service)attribute.Type)
            {
                case Service.Family:
                    family = attribute.Read<ushort>();
                    break;
                case Service.Protocol:
                    protocol = (IpvsProtocol)attribute.Read<ushort>();
                    break;
                case Service.Address:
                    address = attribute.Value;
                    break;
                case Service.Port:
                    port = attribute.BigEndian;
                    break;
                case Service.Mark:
                    mark = attribute.Read<uint>();
                    break;
                case Service.Scheduler:
                    scheduler = Intern(attribute.Text);
                    break;
                case Service.Flags:
                    flags = attribute.Read<FlagsAndMask>().Flags;
                    break;
                case Service.Timeout:
                    timeout = attribute.Read<uint>();
                    break;
                case Service.Netmask:
                    netmask = attribute.Read<uint>();
                    break;
                case Service.PersistenceEngine:
                    engine = attribute.Text;
                    break;
                case Service.Statistics:
                    statistics = ReadStatistics(attribute.Nested);
                    break;
                default:
                    break;
            }
        }

        IpvsServiceKey key;
        if (mark != 0)
        {
            key = IpvsServiceKey.ByMark(mark, family == FamilyV6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork);
        }
        else if (protocol is IpvsProtocol.Tcp or IpvsProtocol.Udp or IpvsProtocol.Sctp && ReadAddress(address, family) is { } at)
        {
            key = IpvsServiceKey.ByAddress(protocol, at, port);
        }
        else
        {
            return null;
        }

        bool isPersistent = (flags & Persistent) != 0;
        int bits = family == FamilyV6 ? (int)Math.Min(netmask, 128) : BitOperations.PopCount(netmask);
        return new IpvsServiceStatus(
            new IpvsService(key)
            {
                Scheduler = scheduler,
                Options = (IpvsServiceOptions)(flags & ~(Persistent | Hashed)),
                Persistence = isPersistent ? TimeSpan.FromSeconds(timeout) : TimeSpan.Zero,
                PersistencePrefix = isPersistent && bits < (family == FamilyV6 ? 128 : 32) ? bits : null,
                PersistenceEngine = engine,
            },
            statistics
        );
    }

    private static IpvsDestinationStatus? ReadDestination(NetlinkAttributes attributes, ushort family)
    {
        ushort port = 0;
        uint forwarding = 0;
        int weight = 0;
        uint upper = 0;
        uint lower = 0;
        uint active = 0;
        uint inactive = 0;
        uint persistent = 0;
        ReadOnlySpan<byte> address = default;
        IpvsStatistics statistics = default;
        foreach (NetlinkAttribute attribute in attributes)
        {
            switch ((Destination)attribute.Type)
            {
                case Destination.Address:
                    address = attribute.Value;
                    break;
                case Destination.Port:
                    port = attribute.BigEndian;
                    break;
                case Destination.Forwarding:
                    forwarding = attribute.Read<uint>();
                    break;
                case Destination.Weight:
                    weight = attribute.Read<int>();
                    break;
                case Destination.UpperThreshold:
                    upper = attribute.Read<uint>();
                    break;
                case Destination.LowerThreshold:
                    lower = attribute.Read<uint>();
                    break;
                case Destination.Active:
                    active = attribute.Read<uint>();
                    break;
                case Destination.Inactive:
                    inactive = attribute.Read<uint>();
                    break;
                case Destination.Persistent:
                    persistent = attribute.Read<uint>();
                    break;
                case Destination.Family:
                    family = attribute.Read<ushort>();
                    break;
                case Destination.Statistics:
                    statistics = ReadStatistics(attribute.Nested);
                    break;
                default:
                    break;
            }
        }

        return ReadAddress(address, family) is not { } at
            ? null
            : new IpvsDestinationStatus
            {
                Destination = new IpvsDestination(at, port)
                {
                    Forwarding = (IpvsForwarding)(forwarding & ForwardingMask),
                    Weight = weight,
                    UpperThreshold = upper,
                    LowerThreshold = lower,
                },
                ActiveConnections = active,
                InactiveConnections = inactive,
                PersistentConnections = persistent,
                Statistics = statistics,
            };
    }

    // Counter attribute types start at 1 and follow the field order of IpvsStatistics.
    private static IpvsStatistics ReadStatistics(NetlinkAttributes attributes)
    {
        var statistics = new IpvsStatistics();
        Span<ulong> counters = MemoryMarshal.Cast<IpvsStatistics, ulong>(new Span<IpvsStatistics>(ref statistics));
        foreach (NetlinkAttribute attribute in attributes)
        {
            if (attribute.Type >= 1 && attribute.Type <= counters.Length)
            {
                counters[attribute.Type - 1] = attribute.Read<ulong>();
            }
        }

        return statistics;
    }

    private static void PutKey(NetlinkBatch batch, in IpvsServiceKey key)
    {
        batch.Put((ushort)Service.Family, FamilyOf(key.Family));
        if (key.Address is null)
        {
            batch.Put((ushort)Service.Mark, key.Mark);
            return;
        }

        batch.Put((ushort)Service.Protocol, (ushort)key.Protocol);
        PutAddress(batch, (ushort)Service.Address, key.Address);
        batch.PutBigEndian((ushort)Service.Port, key.Port);
    }

    private static void PutAddress(NetlinkBatch batch, ushort type, IPAddress address)
    {
        Span<byte> bytes = stackalloc byte[16];
        address.TryWriteBytes(bytes, out int length);
        batch.Put(type, bytes[..length]);
    }

    private static IPAddress? ReadAddress(ReadOnlySpan<byte> bytes, ushort family) =>
        family switch
        {
            FamilyV4 when bytes.Length >= 4 => new IPAddress(bytes[..4]),
            FamilyV6 when bytes.Length >= 16 => new IPAddress(bytes[..16]),
            _ => null,
        };

    // The kernel expects a netmask in network byte order for IPv4, but a prefix length for IPv6.
    private static uint Netmask(IpvsService service)
    {
        if (service.Key.Family == AddressFamily.InterNetworkV6)
        {
            return (uint)(service.PersistencePrefix ?? 128);
        }

        int bits = service.PersistencePrefix ?? 32;
        uint mask = bits == 0 ? 0 : uint.MaxValue << (32 - bits);
        return BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(mask) : mask;
    }

    private static ushort FamilyOf(AddressFamily family) => family == AddressFamily.InterNetworkV6 ? FamilyV6 : FamilyV4;

    // Reuse interned strings, since thousands of services share a handful of scheduler names.
    private static string Intern(string scheduler) => string.IsInterned(scheduler) ?? scheduler;

    private readonly record struct FlagsAndMask(uint Flags, uint Mask);
}
