// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Raft;

/// <summary>The purpose of a connection between two members.</summary>
internal enum ConnectionKind : byte
{
    Messages = 1,
    Snapshot = 2,
    Requests = 3,
    Reports = 4,
}

/// <summary>
/// The handshake frame that opens a connection. It identifies both members, to catch connections to the wrong port or group.
/// </summary>
internal readonly record struct Hello(ConnectionKind Kind, string Group, ulong History, ulong From, ulong To, string Address)
{
    /// <summary>The maximum size of an encoded hello, and of the response to it.</summary>
    internal const int MaxBytes = 4096 + PaddingBytes;

    /// <summary>The response of a member that is listening but has not started. Unlike other rejections, it needs no attention.</summary>
    internal const string Starting = "starting";

    // Message connections pad their hello beyond a jumbo frame, as IS-IS does (RFC 3719, section 6). Otherwise, a leader whose large
    // packets are dropped would stay in office forever by reconnecting and sending heartbeats, without committing anything.
    private const int PaddingBytes = 10_000;

    private const uint Magic = 0x54464152; // "RAFT"
    private const byte Version = 2;
    private const char HistoryMark = '\n';

    internal byte[] Encode()
    {
        // Send only the group name if the history id is not yet known.
        string name = History == 0 ? Group : string.Create(CultureInfo.InvariantCulture, $"{Group}{HistoryMark}{History:x}");
        byte[] group = Encoding.UTF8.GetBytes(name);
        byte[] address = Encoding.UTF8.GetBytes(Address);
        int padding = Kind == ConnectionKind.Messages ? PaddingBytes : 0;
        byte[] encoded = new byte[4 + 1 + 1 + 8 + 8 + 4 + group.Length + 4 + address.Length + 4 + padding];
        var to = new SpanWriter(encoded);
        to.WriteUInt32(Magic);
        to.WriteByte(Version);
        to.WriteByte((byte)Kind);
        to.WriteUInt64(From);
        to.WriteUInt64(To);
        to.WriteUInt32((uint)group.Length);
        to.WriteBytes(group);
        to.WriteUInt32((uint)address.Length);
        to.WriteBytes(address);
        to.WriteUInt32((uint)padding);
        return encoded;
    }

    /// <exception cref="FormatException">The data is malformed or has an unsupported version.</exception>
    internal static Hello Decode(ReadOnlyMemory<byte> data)
    {
        var from = new LittleEndianReader(data);
        if (from.ReadUInt32() != Magic)
        {
            throw new FormatException("The remote peer is not a member of a Swarm.Raft group.");
        }

        byte version = from.ReadByte();
        if (version != Version)
        {
            throw new FormatException(
                $"The other member uses protocol version {version}, but this member supports only version {Version}."
            );
        }

        var kind = (ConnectionKind)from.ReadByte();
        ulong sender = from.ReadUInt64();
        ulong receiver = from.ReadUInt64();
        string name = Encoding.UTF8.GetString(from.ReadBytes().Span);
        int mark = name.LastIndexOf(HistoryMark);
        ulong history = 0;
        if (mark >= 0 && ulong.TryParse(name.AsSpan(mark + 1), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out history))
        {
            name = name[..mark];
        }

        var hello = new Hello(kind, name, history, sender, receiver, Encoding.UTF8.GetString(from.ReadBytes().Span));
        _ = from.ReadBytes(); // padding
        from.EnsureConsumed();
        return Enum.IsDefined(kind)
            ? hello
            : throw new FormatException($"The other member opened a connection of unknown kind {(byte)kind}.");
    }
}
