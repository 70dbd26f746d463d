// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Swarm.Raft.Storage;

/// <summary>Encrypts records in place and chains them by CRC. Use one instance per file.</summary>
internal sealed class RecordEncryptor(ILogCipher cipher, string file, ulong number, uint seed, uint last)
{
    private const int AssociatedSize = 17;

    /// <summary>The CRC of the previous record.</summary>
    internal uint Last { get; private set; } = last;

    /// <summary>The id of the most recently used key.</summary>
    internal uint KeyId { get; private set; }

    /// <summary>Returns the on-disk size of a record with the given body size.</summary>
    internal int Total(int body) => RecordHeader.Total(body + cipher.Overhead);

    /// <summary>Finalizes a record whose body is already in the buffer, after the space reserved for the header.</summary>
    /// <param name="record">The buffer for the whole record, <see cref="Total"/> bytes long.</param>
    /// <param name="body">The body size in bytes.</param>
    /// <param name="kind">The record type.</param>
    /// <param name="offset">The record's file offset.</param>
    /// <param name="durable">The position up to which the file is durable.</param>
    internal void Encrypt(Span<byte> record, int body, RecordKind kind, long offset, long durable)
    {
        int length = body + cipher.Overhead;
        Span<byte> associated = stackalloc byte[AssociatedSize];
        Bind(associated, kind, number, offset);
        try
        {
            KeyId = cipher.Encrypt(record.Slice(RecordHeader.Size, length), associated);
        }
        catch (CryptographicException e)
        {
            throw new LogIOException(DiskOperation.Encrypt, file, offset, e.Message, 0, e);
        }

        record[(RecordHeader.Size + length)..].Clear();
        new RecordHeader(length, Last, KeyId, durable, kind).Write(record);
        Last = RecordHeader.Sum(record, seed);
        BinaryPrimitives.WriteUInt32LittleEndian(record, Last);
    }

    /// <summary>Decrypts a record's payload in place.</summary>
    /// <returns>The plaintext body.</returns>
    internal static ArraySegment<byte> Decrypt(
        ILogCipher cipher,
        byte[] payload,
        int length,
        in RecordHeader header,
        string file,
        ulong number,
        long offset
    )
    {
        if (!cipher.HasKey(header.KeyId))
        {
            throw new LogKeyException(file, offset, header.KeyId);
        }

        if (length < cipher.Overhead)
        {
            throw new LogCorruptedException(file, offset, $"a record is only {length} bytes long, less than the encryption overhead");
        }

        Span<byte> associated = stackalloc byte[AssociatedSize];
        Bind(associated, header.Kind, number, offset);
        try
        {
            cipher.Decrypt(header.KeyId, payload.AsSpan(0, length), associated);
        }
        catch (CryptographicException e)
        {
            throw new LogCorruptedException(
                file,
                offset,
                $"a record cannot be decrypted with key {header.KeyId}: the record was modified, or a different key has the same ID",
                e
            );
        }

        return new ArraySegment<byte>(payload, 0, length - cipher.Overhead);
    }

    // Authenticate the location, so that a record moved to another offset or file fails to decrypt.
    private static void Bind(Span<byte> associated, RecordKind kind, ulong number, long offset)
    {
        associated[0] = (byte)kind;
        BinaryPrimitives.WriteUInt64LittleEndian(associated[1..], number);
        BinaryPrimitives.WriteInt64LittleEndian(associated[9..], offset);
    }
}
