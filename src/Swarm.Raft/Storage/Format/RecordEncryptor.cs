// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Swarm.Raft.Storage;

/// <summary>
/// Creates records in place: encrypts their content and links them by their CRCs. Each written file has its own instance.
/// </summary>
internal sealed class RecordEncryptor(ILogCipher cipher, string file, ulong number, uint seed, uint last)
{
    private const int AssociatedSize = 17;

    /// <summary>The CRC of the previous record.</summary>
    internal uint Last { get; private set; } = last;

    /// <summary>The id of the last used key.</summary>
    internal uint KeyId { get; private set; }

    /// <summary>Gets the size of a record on the disk, for a given size of its content.</summary>
    internal int Total(int body) => RecordHeader.Total(body + cipher.Overhead);

    /// <summary>Completes a record. Its content must already be in the buffer, after the space for the header.</summary>
    /// <param name="record">The complete record, with <see cref="Total"/> bytes.</param>
    /// <param name="body">The size of its content in bytes.</param>
    /// <param name="kind">The kind of the record.</param>
    /// <param name="offset">The position of the record in the file.</param>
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

    /// <summary>Decrypts the content of a record in place.</summary>
    /// <returns>The content.</returns>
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
            throw new LogCorruptedException(file, offset, $"a record has only {length} bytes, less than encryption adds");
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
                $"a record cannot be decrypted with key {header.KeyId}: the record was modified, or another key has the same number",
                e
            );
        }

        return new ArraySegment<byte>(payload, 0, length - cipher.Overhead);
    }

    // Include the position, so that a record cannot be decrypted after it was moved to another position or file.
    private static void Bind(Span<byte> associated, RecordKind kind, ulong number, long offset)
    {
        associated[0] = (byte)kind;
        BinaryPrimitives.WriteUInt64LittleEndian(associated[1..], number);
        BinaryPrimitives.WriteInt64LittleEndian(associated[9..], offset);
    }
}
