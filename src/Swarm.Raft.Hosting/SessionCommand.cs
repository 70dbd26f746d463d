// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Swarm.Raft.Hosting;

/// <summary>A command as it is stored in the log, with the header that lets <see cref="SessionTable"/> recognize a resend.</summary>
/// <param name="Session">The random id of the proposing process.</param>
/// <param name="Number">The command's sequence number within the session.</param>
/// <param name="LowestPending">The process no longer needs the results of commands with lower numbers.</param>
/// <param name="After">A committed index. The command was not applied at or before this index.</param>
/// <param name="Id">The caller's command id, if any.</param>
/// <param name="Data">The application's command.</param>
internal readonly record struct SessionCommand(
    ulong Session,
    ulong Number,
    ulong LowestPending,
    ulong After,
    CommandId? Id,
    ReadOnlyMemory<byte> Data
)
{
    private const int HeaderBytes = 36;

    // The last byte is the format version.
    private static ReadOnlySpan<byte> Magic => [0xC5, 0x5E, 1];

    internal byte[] Encode()
    {
        int start = HeaderBytes + (Id is null ? 0 : CommandId.Bytes);
        byte[] encoded = new byte[start + Data.Length];
        Magic.CopyTo(encoded);
        BinaryPrimitives.WriteUInt64LittleEndian(encoded.AsSpan(4), Session);
        BinaryPrimitives.WriteUInt64LittleEndian(encoded.AsSpan(12), Number);
        BinaryPrimitives.WriteUInt64LittleEndian(encoded.AsSpan(20), LowestPending);
        BinaryPrimitives.WriteUInt64LittleEndian(encoded.AsSpan(28), After);
        if (Id is { } id)
        {
            encoded[3] = 1;
            id.Write(encoded.AsSpan(HeaderBytes));
        }

        Data.Span.CopyTo(encoded.AsSpan(start));
        return encoded;
    }

    internal static bool IsValid(ReadOnlySpan<byte> entry) =>
        entry.Length > HeaderBytes && entry.StartsWith(Magic) && (entry[3] == 0 || entry.Length > HeaderBytes + CommandId.Bytes);

    /// <exception cref="InvalidDataException">The entry has a different format.</exception>
    internal static SessionCommand Decode(ReadOnlyMemory<byte> entry)
    {
        ReadOnlySpan<byte> bytes = entry.Span;
        if (!IsValid(bytes))
        {
            throw new InvalidDataException("The log was written by an incompatible version of Swarm.Raft.Hosting.");
        }

        bool hasId = bytes[3] != 0;
        return new SessionCommand(
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[4..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[12..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[20..]),
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[28..]),
            hasId ? CommandId.Read(bytes[HeaderBytes..]) : null,
            entry[(HeaderBytes + (hasId ? CommandId.Bytes : 0))..]
        );
    }
}

/// <summary>Truncated SHA-256 hashes of a caller's command id and of the command it was used for.</summary>
internal readonly record struct CommandId(UInt128 Key, UInt128 Content)
{
    internal const int Bytes = 32;

    // The default encoding would map different malformed strings to the same bytes.
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    internal static CommandId Create(string id, ReadOnlySpan<byte> command) => new(Hash(StrictUtf8.GetBytes(id)), Hash(command));

    internal static CommandId Read(ReadOnlySpan<byte> bytes) =>
        new(BinaryPrimitives.ReadUInt128LittleEndian(bytes), BinaryPrimitives.ReadUInt128LittleEndian(bytes[16..]));

    internal void Write(Span<byte> bytes)
    {
        BinaryPrimitives.WriteUInt128LittleEndian(bytes, Key);
        BinaryPrimitives.WriteUInt128LittleEndian(bytes[16..], Content);
    }

    private static UInt128 Hash(ReadOnlySpan<byte> data) => BinaryPrimitives.ReadUInt128LittleEndian(SHA256.HashData(data));
}

/// <summary>The first byte of a command's outcome. Outcomes are shared with snapshots and must not be modified.</summary>
internal enum CommandStatus : byte
{
    /// <summary>The state machine's result follows.</summary>
    Applied,

    /// <summary>The command was applied, but its result was not a byte array. The result's type name follows.</summary>
    InvalidResult,

    /// <summary>The command id belongs to a different command.</summary>
    IdConflict,

    /// <summary>This copy was skipped, because the group no longer knows whether an earlier copy was applied.</summary>
    Expired,
}
