// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Swarm.Core;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Reads and writes a manager's key file. Integers are little-endian and sizes are in bytes.
/// Header: magic "SwarmKey" (8), format version 1 (4), flags (4; bit 0 = encrypted), cluster object version (8), body length (4), zero (4).
/// Body: key count (4), then 32-byte keys, newest first. On a locked manager, the unlock key encrypts the body and authenticates the
/// header.
/// Trailer: SHA-256 of the header and body (32), which distinguishes a corrupt file from a wrong key.
/// </summary>
internal static class KeyFile
{
    internal const int MaxSize = 16 * 1024;
    private const ulong Magic = 0x7965_4b6d_7261_7753;
    internal const string CorruptReason = "manager-keys-corrupt";

    private const uint FormatVersion = 1;
    private const uint EncryptedFlag = 1;
    private const int HeaderBytes = 32;
    private const int HashBytes = 32;

    internal static byte[] Write(KeyRing ring, Action<Span<byte>> random)
    {
        byte[] plain = new byte[sizeof(uint) + (ring.Keys.Count * AesGcmLogCipher.KeyBytes)];
        BinaryPrimitives.WriteInt32LittleEndian(plain, ring.Keys.Count);
        for (int i = 0; i < ring.Keys.Count; i++)
        {
            ring.Keys[i].Material.CopyTo(plain.AsSpan(sizeof(uint) + (i * AesGcmLogCipher.KeyBytes)));
        }

        int length = plain.Length + (ring.IsLocked ? KeyEncryption.Overhead : 0);
        byte[] file = new byte[HeaderBytes + length + HashBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(file, Magic);
        BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan(8), FormatVersion);
        BinaryPrimitives.WriteUInt32LittleEndian(file.AsSpan(12), ring.IsLocked ? EncryptedFlag : 0);
        BinaryPrimitives.WriteUInt64LittleEndian(file.AsSpan(16), ring.Version);
        BinaryPrimitives.WriteInt32LittleEndian(file.AsSpan(24), length);
        byte[] body = ring.UnlockKey is { } key ? KeyEncryption.Encrypt(key.Bytes, plain, file.AsSpan(0, HeaderBytes), random) : plain;
        body.CopyTo(file, HeaderBytes);
        SHA256.HashData(file.AsSpan(0, HeaderBytes + length), file.AsSpan(HeaderBytes + length));
        CryptographicOperations.ZeroMemory(plain);
        return file;
    }

    /// <summary>Reads a key file.</summary>
    /// <param name="file">The file contents.</param>
    /// <param name="path">The file path, used in error messages.</param>
    /// <param name="unlockKey">The unlock key, or null. Ignored if the file is not encrypted.</param>
    /// <exception cref="ManagerLockedException">The file is encrypted, and the unlock key is missing or wrong.</exception>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.FailedPrecondition"/>: the file is corrupt or uses a newer format.
    /// </exception>
    internal static KeyRing Read(ReadOnlySpan<byte> file, string path, UnlockKey? unlockKey)
    {
        if (file.Length < HeaderBytes + HashBytes || BinaryPrimitives.ReadUInt64LittleEndian(file) != Magic)
        {
            throw CreateCorruptionError(path, "it is not a manager key file");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(file[8..]);
        int length = BinaryPrimitives.ReadInt32LittleEndian(file[24..]);
        if (
            length != file.Length - HeaderBytes - HashBytes
            || !SHA256.HashData(file[..^HashBytes]).AsSpan().SequenceEqual(file[^HashBytes..])
        )
        {
            throw CreateCorruptionError(path, "its checksum does not match");
        }

        if (version != FormatVersion)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{path} has format version {version}, but this program supports only version {FormatVersion}. "
                    + "Use the newer release that wrote the file"
            );
        }

        ReadOnlySpan<byte> body = file.Slice(HeaderBytes, length);
        bool isEncrypted = (BinaryPrimitives.ReadUInt32LittleEndian(file[12..]) & EncryptedFlag) != 0;
        if (!isEncrypted)
        {
            return ParseKeys(body, path, null, BinaryPrimitives.ReadUInt64LittleEndian(file[16..]));
        }

        if (unlockKey is null)
        {
            throw new ManagerLockedException(path, isKeyWrong: false);
        }

        byte[] plain = KeyEncryption.Decrypt(unlockKey.Bytes, body, file[..HeaderBytes])
            ?? throw new ManagerLockedException(path, isKeyWrong: true);
        return ParseKeys(plain, path, unlockKey, BinaryPrimitives.ReadUInt64LittleEndian(file[16..]));
    }

    private static KeyRing ParseKeys(ReadOnlySpan<byte> body, string path, UnlockKey? unlockKey, ulong version)
    {
        int count = body.Length >= sizeof(uint) ? BinaryPrimitives.ReadInt32LittleEndian(body) : 0;
        if (count is < 1 or > KeyRing.MaxKeys || body.Length != sizeof(uint) + (count * AesGcmLogCipher.KeyBytes))
        {
            throw CreateCorruptionError(path, "the key list is invalid");
        }

        var keys = new DataKey[count];
        for (int i = 0; i < count; i++)
        {
            keys[i] = new DataKey(body.Slice(sizeof(uint) + (i * AesGcmLogCipher.KeyBytes), AesGcmLogCipher.KeyBytes));
        }

        return new KeyRing(keys, unlockKey, version);
    }

    private static SwarmException CreateCorruptionError(string path, string what) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"this manager's key file {path} is corrupt: {what}. The log cannot be read without it. "
                + "Restore it from a backup of the state directory. Alternatively, if a majority of the other managers are running, you "
                + "can remove this manager from the cluster, delete its state directory and rejoin without losing data"
        )
        {
            Reason = CorruptReason,
        };
}
