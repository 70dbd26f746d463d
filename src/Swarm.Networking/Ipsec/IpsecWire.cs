// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Ipsec;

/// <summary>Constants and structures for IPsec, from <c>linux/xfrm.h</c>.</summary>
internal static class IpsecWire
{
    private const string Algorithm = "rfc4106(gcm(aes))";
    private const byte Esp = 50;
    private const byte Transport = 0;
    private const byte Block = 1;

    // XFRMA_…
    private const ushort TemplateAttribute = 5;
    private const ushort ReplayAttribute = 10;
    private const ushort AeadAttribute = 18;
    private const ushort MarkAttribute = 21;
    private const ushort WideReplayAttribute = 23;

    /// <summary>The message types (<c>XFRM_MSG_…</c>).</summary>
    internal enum Message : ushort
    {
        NewAssociation = 0x10,
        DeleteAssociation = 0x11,
        GetAssociation = 0x12,
        NewPolicy = 0x13,
        DeletePolicy = 0x14,
        GetPolicy = 0x15,
        UpdatePolicy = 0x19,
    }

    internal static void Put(NetlinkBatch batch, SecurityAssociation association)
    {
        ReadOnlySpan<byte> key = association.Key!.Bytes;
        batch.Header(
            new AssociationInfo
            {
                Id = new AssociationId(AddressOf(association.Destination), BigEndian(association.Spi), Esp),
                Source = AddressOf(association.Source),
                Limits = Lifetime.Unlimited,
                RequestId = association.RequestId,
                Family = LinkWire.FamilyOf(association.Destination),
                Mode = Transport,
            }
        );

        // struct xfrm_algo_aead: a 64-byte name, the key and ICV lengths in bits, then the key.
        Span<byte> aead = stackalloc byte[64 + 8 + key.Length];
        aead.Clear();
        System.Text.Encoding.ASCII.GetBytes(Algorithm, aead);
        MemoryMarshal.Write(aead[64..], 8 * key.Length);
        MemoryMarshal.Write(aead[68..], 8 * association.IcvBytes);
        key.CopyTo(aead[72..]);
        batch.Put(AeadAttribute, aead);
        if (association.ReplayWindow > 0)
        {
            // The ESN structure is used only because it allows windows larger than 32 packets. Sequence numbers stay 32-bit, since
            // XFRM_STATE_ESN is not set.
            uint window = (uint)association.ReplayWindow;
            batch.Put(WideReplayAttribute, new WideReplay { BitmapWords = (window + 31) / 32, Window = window });
        }

        PutMark(batch, association.Mark);
    }

    internal static void PutId(NetlinkBatch batch, SecurityAssociation association)
    {
        batch.Header(
            new AssociationKey(
                AddressOf(association.Destination),
                BigEndian(association.Spi),
                LinkWire.FamilyOf(association.Destination),
                Esp
            )
        );
        PutMark(batch, association.Mark);
    }

    internal static void Put(NetlinkBatch batch, IpsecPolicy policy)
    {
        batch.Header(
            new PolicyInfo
            {
                Selector = SelectorOf(policy),
                Limits = Lifetime.Unlimited,
                Priority = policy.Priority,
                Direction = (byte)policy.Direction,
                Action = policy.Blocks ? Block : (byte)0,
            }
        );
        if (policy.Template is { } template)
        {
            batch.Put(
                TemplateAttribute,
                new Template
                {
                    Id = new AssociationId(AddressOf(template.Destination), BigEndian(template.Spi), Esp),
                    Family = LinkWire.FamilyOf(template.Destination),
                    Source = AddressOf(template.Source),
                    RequestId = template.RequestId,
                    Mode = Transport,
                    AuthenticationAlgorithms = uint.MaxValue,
                    EncryptionAlgorithms = uint.MaxValue,
                    CompressionAlgorithms = uint.MaxValue,
                }
            );
        }

        PutMark(batch, policy.Mark);
    }

    internal static void PutId(NetlinkBatch batch, IpsecPolicy policy)
    {
        batch.Header(new PolicyKey(SelectorOf(policy), 0, (byte)policy.Direction));
        PutMark(batch, policy.Mark);
    }

    internal static SecurityAssociationStatus? ReadAssociation(in NetlinkMessage message)
    {
        AssociationInfo info = message.Read<AssociationInfo>(out NetlinkAttributes attributes);
        if (message.Type != (ushort)Message.NewAssociation || info.Id.Protocol != Esp || info.Mode != Transport)
        {
            return null;
        }

        EspKey? key = null;
        int checkBytes = 0;
        IpsecMark mark = default;
        uint sequence = 0;
        uint window = info.ReplayWindow;
        foreach (NetlinkAttribute attribute in attributes)
        {
            switch (attribute.Type)
            {
                case AeadAttribute when attribute.Value.Length >= 72 && attribute.Text == Algorithm:
                    checkBytes = MemoryMarshal.Read<int>(attribute.Value[68..]) / 8;
                    key = EspKey.Read(attribute.Value[72..]);
                    break;
                case MarkAttribute:
                    mark = attribute.Read<IpsecMark>();
                    break;
                case ReplayAttribute:
                    sequence = attribute.Read<uint>();
                    break;
                case WideReplayAttribute:
                    WideReplay replay = attribute.Read<WideReplay>();
                    sequence = replay.Sent;
                    window = replay.Window;
                    break;
                default:
                    break;
            }
        }

        var association = new SecurityAssociation(
            AddressOf(info.Source, info.Family),
            AddressOf(info.Id.Destination, info.Family),
            BigEndian(info.Id.Spi),
            info.RequestId,
            key
        )
        {
            IcvBytes = checkBytes,
            ReplayWindow = (int)window,
            Mark = mark,
        };
        return new SecurityAssociationStatus(
            association,
            info.Usage.Packets,
            info.Usage.Bytes,
            sequence,
            info.Errors.Forged,
            info.Errors.Replayed
        );
    }

    internal static IpsecPolicy? ReadPolicy(in NetlinkMessage message)
    {
        PolicyInfo info = message.Read<PolicyInfo>(out NetlinkAttributes attributes);

        // Skip per-socket policies, which have higher direction values.
        if (message.Type != (ushort)Message.NewPolicy || info.Direction > (byte)IpsecDirection.Forward)
        {
            return null;
        }

        IpsecTemplate? template = null;
        IpsecMark mark = default;
        foreach (NetlinkAttribute attribute in attributes)
        {
            if (attribute.Type == TemplateAttribute)
            {
                Template read = attribute.Read<Template>();
                template = new IpsecTemplate(
                    AddressOf(read.Source, read.Family),
                    AddressOf(read.Id.Destination, read.Family),
                    read.RequestId,
                    BigEndian(read.Id.Spi)
                );
            }
            else if (attribute.Type == MarkAttribute)
            {
                mark = attribute.Read<IpsecMark>();
            }
        }

        Selector selector = info.Selector;
        return new IpsecPolicy(
            (IpsecDirection)info.Direction,
            NetworkOf(selector.Source, selector.SourceLength, selector.Family),
            NetworkOf(selector.Destination, selector.DestinationLength, selector.Family)
        )
        {
            Protocol = (ProtocolType)selector.Protocol,
            SourcePort = BigEndian(selector.SourcePort),
            SourcePortMask = selector.SourcePort == 0 ? ushort.MaxValue : BigEndian(selector.SourcePortMask),
            DestinationPort = BigEndian(selector.DestinationPort),
            Mark = mark,
            Priority = info.Priority,
            Template = template,
            Blocks = info.Action == Block,
        };
    }

    private static void PutMark(NetlinkBatch batch, IpsecMark mark)
    {
        if (mark != default)
        {
            batch.Put(MarkAttribute, mark);
        }
    }

    private static Selector SelectorOf(IpsecPolicy policy) =>
        new(
            AddressOf(policy.Destination.BaseAddress),
            AddressOf(policy.Source.BaseAddress),
            BigEndian(policy.DestinationPort),
            policy.DestinationPort == 0 ? (ushort)0 : ushort.MaxValue,
            BigEndian(policy.SourcePort),
            policy.SourcePort == 0 ? (ushort)0 : BigEndian(policy.SourcePortMask),
            LinkWire.FamilyOf(policy.Destination.BaseAddress),
            (byte)policy.Destination.PrefixLength,
            (byte)policy.Source.PrefixLength,
            (byte)policy.Protocol,
            0,
            0
        );

    private static Address AddressOf(IPAddress address)
    {
        Address result = default;
        address.TryWriteBytes(MemoryMarshal.AsBytes(new Span<Address>(ref result)), out _);
        return result;
    }

    private static IPAddress AddressOf(Address address, ushort family) =>
        new(MemoryMarshal.AsBytes(new ReadOnlySpan<Address>(in address))[..(family == 10 ? 16 : 4)]);

    private static IPNetwork NetworkOf(Address address, byte length, ushort family)
    {
        int bits = Math.Min(length, family == 10 ? 128 : 32);

        // Clear any host bits left set by other software, because IPNetwork doesn't accept them.
        Span<byte> bytes = MemoryMarshal.AsBytes(new Span<Address>(ref address));
        for (int bit = bits; bit < 8 * bytes.Length; bit++)
        {
            bytes[bit / 8] &= (byte)~(0x80 >> (bit % 8));
        }

        return new IPNetwork(AddressOf(address, family), bits);
    }

    private static uint BigEndian(uint value) => BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(value) : value;

    private static ushort BigEndian(ushort value) => BitConverter.IsLittleEndian ? BinaryPrimitives.ReverseEndianness(value) : value;

    /// <summary><c>xfrm_address_t</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Address(uint First, uint Second, uint Third, uint Fourth);

    /// <summary><c>struct xfrm_selector</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Selector(
        Address Destination,
        Address Source,
        ushort DestinationPort,
        ushort DestinationPortMask,
        ushort SourcePort,
        ushort SourcePortMask,
        ushort Family,
        byte DestinationLength,
        byte SourceLength,
        byte Protocol,
        int Link,
        uint User
    );

    /// <summary><c>struct xfrm_id</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct AssociationId(Address Destination, uint Spi, byte Protocol);

    /// <summary><c>struct xfrm_usersa_id</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct AssociationKey(Address Destination, uint Spi, ushort Family, byte Protocol);

    /// <summary><c>struct xfrm_lifetime_cfg</c>: the soft (warning) and hard (expiry) limits.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Lifetime(
        ulong BytesSoft,
        ulong BytesHard,
        ulong PacketsSoft,
        ulong PacketsHard,
        ulong AddedSoft,
        ulong AddedHard,
        ulong UsedSoft,
        ulong UsedHard
    )
    {
        internal static Lifetime Unlimited => new(ulong.MaxValue, ulong.MaxValue, ulong.MaxValue, ulong.MaxValue, 0, 0, 0, 0);
    }

    /// <summary><c>struct xfrm_lifetime_cur</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Use(ulong Bytes, ulong Packets, ulong Added, ulong Used);

    /// <summary><c>struct xfrm_stats</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Rejected(uint OutOfWindow, uint Replayed, uint Forged);

    /// <summary><c>struct xfrm_usersa_info</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct AssociationInfo(
        Selector Selector,
        AssociationId Id,
        Address Source,
        Lifetime Limits,
        Use Usage,
        Rejected Errors,
        uint Sequence,
        uint RequestId,
        ushort Family,
        byte Mode,
        byte ReplayWindow,
        byte Flags
    );

    /// <summary><c>struct xfrm_replay_state_esn</c>, without the bitmap.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct WideReplay(uint BitmapWords, uint Sent, uint Received, uint SentHigh, uint ReceivedHigh, uint Window);

    /// <summary><c>struct xfrm_userpolicy_info</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct PolicyInfo(
        Selector Selector,
        Lifetime Limits,
        Use Usage,
        uint Priority,
        uint Index,
        byte Direction,
        byte Action,
        byte Flags,
        byte Share
    );

    /// <summary><c>struct xfrm_userpolicy_id</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct PolicyKey(Selector Selector, uint Index, byte Direction);

    /// <summary><c>struct xfrm_user_tmpl</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal readonly record struct Template(
        AssociationId Id,
        ushort Family,
        Address Source,
        uint RequestId,
        byte Mode,
        byte Share,
        byte Optional,
        uint AuthenticationAlgorithms,
        uint EncryptionAlgorithms,
        uint CompressionAlgorithms
    );
}
