// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Conntrack;

/// <summary>The ctnetlink constants and structures from <c>linux/netfilter/nfnetlink.h</c> and <c>nfnetlink_conntrack.h</c>.</summary>
internal static class ConntrackWire
{
    // NFNL_SUBSYS_CTNETLINK << 8 | IPCTNL_MSG_CT_…
    internal const ushort New = 0x100;
    internal const ushort Get = 0x101;
    internal const ushort Delete = 0x102;

    // CTA_…
    internal const ushort Original = 1;
    internal const ushort Reply = 2;
    private const ushort Status = 3;
    private const ushort ProtocolInfo = 4;
    private const ushort Mark = 8;
    private const ushort Id = 12;
    private const ushort Zone = 18;
    private const ushort Filter = 25;

    // CTA_TUPLE_…, CTA_IP_…, CTA_PROTO_…
    private const ushort TupleAddresses = 1;
    private const ushort TupleProtocol = 2;
    private const ushort SourceV4 = 1;
    private const ushort DestinationV4 = 2;
    private const ushort SourceV6 = 3;
    private const ushort DestinationV6 = 4;
    private const ushort ProtocolNumber = 1;
    private const ushort SourcePort = 2;
    private const ushort DestinationPort = 3;

    // CTA_FILTER_REPLY_FLAGS, and CTA_FILTER_F_… from the kernel's internal header nf_internals.h
    private const ushort FilterReply = 2;
    private const uint BySource = 1;
    private const uint ByProtocol = 1 << 3;

    // CTA_PROTOINFO_TCP, CTA_PROTOINFO_TCP_STATE, and TCP_CONNTRACK_… from nf_conntrack_tcp.h
    private const ushort TcpInfo = 1;
    private const ushort TcpState = 1;
    private const byte Established = 3;
    private const byte CloseWait = 5;

    private const ushort Nested = 0x8000;

    internal static Header HeaderFor(IPAddress? address) => new(address is null ? (byte)0 : LinkWire.FamilyOf(address), 0, 0);

    /// <summary>
    /// Adds a kernel-side filter to reduce the size of the dump. Results must still be checked with <see cref="IsToServer"/>, because
    /// kernels before 5.8 ignore the filter.
    /// </summary>
    internal static void PutFilter(NetlinkBatch batch, in ConntrackServer server)
    {
        uint flags = 0;
        int tuple = batch.BeginNest(Reply);

        // Don't filter by IPv6 address: on many kernels, a bug in ctnetlink_filter_match_tuple inverts the match.
        if (server.Address.Length == 4)
        {
            flags |= BySource;
            int addresses = batch.BeginNest(TupleAddresses);
            batch.Put(SourceV4, server.Address).EndNest(addresses);
        }

        if (server.Protocol is { } protocol)
        {
            flags |= ByProtocol;
            int inner = batch.BeginNest(TupleProtocol);
            batch.Put(ProtocolNumber, protocol).EndNest(inner);
        }

        batch.EndNest(tuple);
        int filter = batch.BeginNest(Filter);
        batch.Put(FilterReply, flags).EndNest(filter);
    }

    internal static bool IsToServer(in NetlinkMessage message, in ConntrackServer server)
    {
        message.Read<Header>(out NetlinkAttributes attributes);
        if (message.Type != New)
        {
            return false;
        }

        bool isAddress = false;
        int protocol = 0;
        int port = 0;
        foreach (NetlinkAttribute part in Find(attributes, Reply))
        {
            foreach (NetlinkAttribute attribute in part.Nested)
            {
                switch (part.Type, attribute.Type)
                {
                    case (TupleAddresses, SourceV4 or SourceV6):
                        isAddress = attribute.Value.SequenceEqual(server.Address);
                        break;
                    case (TupleProtocol, ProtocolNumber):
                        protocol = attribute.Read<byte>();
                        break;
                    case (TupleProtocol, SourcePort):
                        port = attribute.BigEndian;
                        break;
                    default:
                        break;
                }
            }
        }

        return isAddress
            && (server.Protocol ?? protocol) == protocol
            && (server.Port == 0 || server.Port == port)
            && (!server.IsStale || protocol == (int)ProtocolType.Udp || !HasReply(attributes));
    }

    /// <summary>
    /// Adds a message that deletes a listed connection. It includes the connection ID to avoid deleting a newer connection with the same
    /// tuple.
    /// </summary>
    internal static void PutDeletion(NetlinkBatch batch, in NetlinkMessage listed)
    {
        Header header = listed.Read<Header>(out NetlinkAttributes attributes);
        batch.Begin(Delete).Header(header);
        foreach (NetlinkAttribute attribute in attributes)
        {
            if (attribute.Type is Original or Id or Zone)
            {
                batch.Put((ushort)(attribute.Type == Original ? Original | Nested : attribute.Type), attribute.Value);
            }
        }

        batch.End();
    }

    /// <summary>
    /// Checks whether data can still flow in at least one direction. Non-TCP connections count as open for as long as they are tracked.
    /// </summary>
    internal static bool IsOpen(in NetlinkMessage message)
    {
        message.Read<Header>(out NetlinkAttributes attributes);
        foreach (NetlinkAttribute attribute in Find(Find(attributes, ProtocolInfo), TcpInfo))
        {
            if (attribute.Type == TcpState)
            {
                return attribute.Read<byte>() is >= Established and <= CloseWait;
            }
        }

        return true;
    }

    internal static TrackedConnection? Read(in NetlinkMessage message)
    {
        message.Read<Header>(out NetlinkAttributes attributes);
        ConntrackTuple? original = null;
        ConntrackTuple? responseWriter = null;
        uint status = 0;
        uint mark = 0;
        foreach (NetlinkAttribute attribute in attributes)
        {
            switch (attribute.Type)
            {
                case Original:
                    original = ReadTuple(attribute.Nested);
                    break;
                case Reply:
                    responseWriter = ReadTuple(attribute.Nested);
                    break;
                case Status:
                    status = BigEndian(attribute);
                    break;
                case Mark:
                    mark = BigEndian(attribute);
                    break;
                default:
                    break;
            }
        }

        return message.Type == New && original is not null && responseWriter is not null
            ? new TrackedConnection(original, responseWriter, (ConntrackStatus)status, mark)
            : null;
    }

    private static ConntrackTuple? ReadTuple(NetlinkAttributes parts)
    {
        IPAddress? source = null;
        IPAddress? destination = null;
        byte protocol = 0;
        int sourcePort = 0;
        int destinationPort = 0;
        foreach (NetlinkAttribute part in parts)
        {
            foreach (NetlinkAttribute attribute in part.Nested)
            {
                switch (part.Type, attribute.Type)
                {
                    case (TupleAddresses, SourceV4 or SourceV6):
                        source = LinkWire.AddressOf(attribute);
                        break;
                    case (TupleAddresses, DestinationV4 or DestinationV6):
                        destination = LinkWire.AddressOf(attribute);
                        break;
                    case (TupleProtocol, ProtocolNumber):
                        protocol = attribute.Read<byte>();
                        break;
                    case (TupleProtocol, SourcePort):
                        sourcePort = attribute.BigEndian;
                        break;
                    case (TupleProtocol, DestinationPort):
                        destinationPort = attribute.BigEndian;
                        break;
                    default:
                        break;
                }
            }
        }

        return source is null || destination is null
            ? null
            : new ConntrackTuple((ProtocolType)protocol, new IPEndPoint(source, sourcePort), new IPEndPoint(destination, destinationPort));
    }

    private static bool HasReply(NetlinkAttributes attributes)
    {
        foreach (NetlinkAttribute attribute in attributes)
        {
            if (attribute.Type == Status)
            {
                return ((ConntrackStatus)BigEndian(attribute)).HasFlag(ConntrackStatus.SeenReply);
            }
        }

        return false;
    }

    private static NetlinkAttributes Find(NetlinkAttributes attributes, ushort type)
    {
        foreach (NetlinkAttribute attribute in attributes)
        {
            if (attribute.Type == type)
            {
                return attribute.Nested;
            }
        }

        return default;
    }

    private static uint BigEndian(in NetlinkAttribute attribute) =>
        BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(attribute.Read<uint>()) : attribute.Read<uint>();

    /// <summary><c>struct nfgenmsg</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Header(byte Family, byte Version, ushort Resource);

    /// <summary>Criteria for matching the server side of a connection.</summary>
    /// <param name="Address">The address bytes.</param>
    /// <param name="Protocol">The protocol number, or null to match any protocol.</param>
    /// <param name="Port">The port, or 0 to match any port.</param>
    /// <param name="IsStale">Whether to match only connections that can be rerouted: UDP flows and those that haven't seen a reply.</param>
    internal readonly record struct ConntrackServer(byte[] Address, byte? Protocol, ushort Port, bool IsStale = false);
}
