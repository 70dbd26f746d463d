// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Swarm.Core;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Reads and writes the key file of a manager. All numbers are little-endian. Header: magic "SwarmKey" (8 bytes), format version 1 (4),
/// flags (4 bytes, bit 0: encrypted), version of the cluster object (8), length of the body (4), zero (4). Body: number of keys (4), then
/// keys of 32 bytes, newest first. If the manager is locked, the body is encrypted with the unlock key, and the header is authenticated.
/// The last 32 bytes are the SHA-256 hash of header and body. The hash distinguishes a damaged file from a wrong key.
/// </summary>
internal static class KeyFile
{
    internal const int MaxSize = 16 * 1024;
    private const ulong Magic = 0x7965_4b6d_7261_7753;
    internal const string DamagedReason = "manager-keys-damaged";

    private const uint FormatVersion = 1;
    private const uint EncryptedFlag = 1;
    private const int HeaderBytes = 32;
    private const int HashBytes = 32;

    internal static byte[] Write(KeyRing ring, IRandomBytes random)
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
    /// <param name="file">The content of the file.</param>
    /// <param name="path">The path of the file, for error messages.</param>
    /// <param name="unlockKey">The unlock key, or null. Ignored if the file is not encrypted.</param>
    /// <exception cref="ManagerLockedException">The file is encrypted, and the unlock key is missing or wrong.</exception>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.FailedPrecondition"/>: the file is damaged, or has a newer
    /// format.</exception>
    internal static KeyRing Read(ReadOnlySpan<byte> file, string path, UnlockKey? unlockKey)
    {
        if (file.Length < HeaderBytes + HashBytes || BinaryPrimitives.ReadUInt64LittleEndian(file) != Magic)
        {
            throw Damaged(path, "it is not a key file of a manager");
        }

        uint version = BinaryPrimitives.ReadUInt32LittleEndian(file[8..]);
        int length = BinaryPrimitives.ReadInt32LittleEndian(file[24..]);
        if (
            length != file.Length - HeaderBytes - HashBytes
            || !SHA256.HashData(file[..^HashBytes]).AsSpan().SequenceEqual(file[^HashBytes..])
        )
        {
            throw Damaged(path, "its checksum is wrong");
        }

        if (version != FormatVersion)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{path} has format version {version}, but this program supports only version {FormatVersion}. "
                    + "Start the newer program that wrote the file"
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
            throw Damaged(path, "the list of keys is invalid");
        }

        var keys = new DataKey[count];
        for (int i = 0; i < count; i++)
        {
            keys[i] = new DataKey(body.Slice(sizeof(uint) + (i * AesGcmLogCipher.KeyBytes), AesGcmLogCipher.KeyBytes));
        }

        return new KeyRing(keys, unlockKey, version);
    }

    private static SwarmException Damaged(string path, string what) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"the key file of this manager, {path}, is damaged: {what}. Restore it from a backup of the state directory. "
                + "Without this file, the log cannot be read. If a majority of the other managers is running, you can also remove this manager "
                + "from the cluster, delete its state directory and join again. No data is lost then"
        )
        {
            Reason = DamagedReason,
        };
}
