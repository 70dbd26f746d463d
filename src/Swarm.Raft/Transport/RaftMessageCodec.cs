// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Raft;

/// <summary>Encodes and decodes Raft messages, for use in a custom <see cref="IRaftTransport"/>. This class is thread-safe.</summary>
/// <remarks>The format is binary and versioned. Transports should treat it as opaque.</remarks>
public static class RaftMessageCodec
{
    internal const byte Version = 1;

    // Version, type and flags; seven numbers; the length of the context; the number of entries.
    private const int FixedBytes = 3 + (7 * 8) + 4 + 4;
    private const int EntryBytes = 8 + 8 + 1 + 4;
    private const int SnapshotBytes = 8 + 8 + (4 * 4);
    private const byte Reject = 1;
    private const byte HasSnapshot = 2;
    private const byte AutoLeave = 4;

    /// <summary>Gets the size of an encoded message.</summary>
    /// <returns>The size in bytes.</returns>
    public static long GetSize(in RaftMessage message)
    {
        long size = FixedBytes + message.Context.Length;
        foreach (ref readonly LogEntry entry in message.Entries.Span)
        {
            size += EntryBytes + entry.Data.Length;
        }

        if (message.Snapshot?.Configuration is { } members)
        {
            int ids = members.Voters.Count + members.Learners.Count + members.VotersOutgoing.Count + members.LearnersNext.Count;
            size += SnapshotBytes + (8L * ids);
        }

        return size;
    }

    /// <summary>Encodes a message.</summary>
    /// <param name="output">Receives <see cref="GetSize"/> bytes.</param>
    /// <exception cref="ArgumentException">The encoded message would be larger than 2 GiB.</exception>
    public static void Encode(in RaftMessage message, IBufferWriter<byte> output)
    {
        ArgumentNullException.ThrowIfNull(output);
        long size = GetSize(message);
        if (size > Array.MaxLength)
        {
            throw new ArgumentException($"a message of {size} bytes cannot be encoded because it is larger than 2 GiB.", nameof(message));
        }

        var to = new SpanWriter(output.GetSpan((int)size));
        to.WriteByte(Version);
        to.WriteByte((byte)message.Type);
        to.WriteByte(
            (byte)(
                (message.Reject ? Reject : 0)
                | (message.Snapshot is null ? 0 : HasSnapshot)
                | (message.Snapshot is { Configuration.AutoLeave: true } ? AutoLeave : 0)
            )
        );
        to.WriteUInt64(message.To);
        to.WriteUInt64(message.From);
        to.WriteUInt64(message.Term);
        to.WriteUInt64(message.LogTerm);
        to.WriteUInt64(message.Index);
        to.WriteUInt64(message.Commit);
        to.WriteUInt64(message.RejectHint);
        to.WriteUInt32((uint)message.Context.Length);
        to.WriteBytes(message.Context.Span);
        if (message.Snapshot is { } snapshot)
        {
            to.WriteUInt64(snapshot.Index);
            to.WriteUInt64(snapshot.Term);
            Write(ref to, snapshot.Configuration.Voters);
            Write(ref to, snapshot.Configuration.Learners);
            Write(ref to, snapshot.Configuration.VotersOutgoing);
            Write(ref to, snapshot.Configuration.LearnersNext);
        }

        to.WriteUInt32((uint)message.Entries.Length);
        foreach (ref readonly LogEntry entry in message.Entries.Span)
        {
            to.WriteUInt64(entry.Term);
            to.WriteUInt64(entry.Index);
            to.WriteByte((byte)entry.Type);
            to.WriteUInt32((uint)entry.Data.Length);
            to.WriteBytes(entry.Data.Span);
        }

        output.Advance((int)size);
    }

    /// <summary>
    /// Decodes a message. Entry payloads reference <paramref name="data"/> rather than being copied. Even for malicious input, this
    /// allocates less than twice the size of <paramref name="data"/>.
    /// </summary>
    /// <param name="data">Exactly one encoded message. Do not change it after this call.</param>
    /// <returns>The decoded message. Semantic validation is left to <see cref="RaftNode.Receive"/>.</returns>
    /// <exception cref="FormatException">The data is malformed or has an unsupported version. No other exceptions are thrown.</exception>
    public static RaftMessage Decode(ReadOnlyMemory<byte> data)
    {
        var from = new LittleEndianReader(data);
        byte version = from.ReadByte();
        if (version != Version)
        {
            throw new FormatException(
                $"A Raft message has version {version}, but this member supports only version {Version}. "
                    + "Use the same version of Swarm.Raft on all members."
            );
        }

        byte type = from.ReadByte();
        byte flags = from.ReadByte();
        if (
            !Enum.IsDefined((MessageType)type)
            || flags > (Reject | HasSnapshot | AutoLeave)
            || (flags & (HasSnapshot | AutoLeave)) == AutoLeave
        )
        {
            throw new FormatException($"A Raft message has unknown type {type} or unknown flags {flags}.");
        }

        var message = new RaftMessage
        {
            Type = (MessageType)type,
            Reject = (flags & Reject) != 0,
            To = from.ReadUInt64(),
            From = from.ReadUInt64(),
            Term = from.ReadUInt64(),
            LogTerm = from.ReadUInt64(),
            Index = from.ReadUInt64(),
            Commit = from.ReadUInt64(),
            RejectHint = from.ReadUInt64(),
            Context = from.ReadBytes(),
            Snapshot = (flags & HasSnapshot) != 0 ? ReadSnapshot(ref from, (flags & AutoLeave) != 0) : null,
            Entries = ReadEntries(ref from),
        };
        from.EnsureConsumed();
        return message;
    }

    private static SnapshotMetadata ReadSnapshot(ref LittleEndianReader from, bool autoLeave)
    {
        ulong index = from.ReadUInt64();
        ulong term = from.ReadUInt64();
        return new SnapshotMetadata(
            index,
            term,
            ConfState.FromSorted(from.ReadIds(), from.ReadIds(), from.ReadIds(), from.ReadIds(), autoLeave)
        );
    }

    private static LogEntry[] ReadEntries(ref LittleEndianReader from)
    {
        int count = from.ReadCount(EntryBytes);
        LogEntry[] entries = count == 0 ? [] : new LogEntry[count];
        for (int i = 0; i < entries.Length; i++)
        {
            ulong term = from.ReadUInt64();
            ulong index = from.ReadUInt64();
            byte type = from.ReadByte();
            entries[i] =
                type <= (byte)EntryType.ConfChangeV2
                    ? new LogEntry(term, index, from.ReadBytes(), (EntryType)type)
                    : throw new FormatException($"Entry {index} in a Raft message has unknown type {type}.");
        }

        return entries;
    }

    private static void Write(ref SpanWriter to, IReadOnlyList<ulong> ids)
    {
        to.WriteUInt32((uint)ids.Count);
        foreach (ulong id in ids)
        {
            to.WriteUInt64(id);
        }
    }
}
