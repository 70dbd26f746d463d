// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Encrypts the node's private keys with keys derived from the data keys, so that the unlock key protects a single file and can be changed
/// atomically. Format: version 1 (1 byte), data key ID (4 bytes), nonce, ciphertext, tag.
/// </summary>
internal sealed class NodeKeyProtector(Func<KeyRing> ring, Action<Span<byte>> random) : IKeyProtector
{
    private const byte FormatVersion = 1;
    private const int HeaderBytes = 5;
    private uint _usedKey;

    /// <summary>Gets the ID of the data key protecting the private keys last read or written, or 0 if they are unencrypted.</summary>
    internal uint UsedKey => Volatile.Read(ref _usedKey);

    private static ReadOnlySpan<byte> Purpose => "swarm node key, aes-256-gcm"u8;

    public ByteString Protect(ByteString keyPem)
    {
        ArgumentNullException.ThrowIfNull(keyPem);
        KeyRing now = ring();
        if (!now.IsLocked)
        {
            Volatile.Write(ref _usedKey, 0);
            return keyPem;
        }

        Span<byte> header = stackalloc byte[HeaderBytes];
        header[0] = FormatVersion;
        BinaryPrimitives.WriteUInt32LittleEndian(header[1..], now.Current.Id);
        byte[] encryptedText = KeyEncryption.Encrypt(now.Current.Derive(Purpose), keyPem.Span, header, random);
        Volatile.Write(ref _usedKey, now.Current.Id);
        return EncryptedKeyPem.Write([.. header, .. encryptedText]);
    }

    public ByteString Unprotect(ByteString stored, out bool isCurrent)
    {
        ArgumentNullException.ThrowIfNull(stored);
        KeyRing now = ring();
        if (!EncryptedKeyPem.IsEncrypted(stored))
        {
            isCurrent = !now.IsLocked;
            return stored;
        }

        byte[]? payload = EncryptedKeyPem.Read(stored);
        if (payload is not { Length: > HeaderBytes } || payload[0] != FormatVersion)
        {
            throw Unreadable("it is corrupt or uses a newer format");
        }

        uint id = BinaryPrimitives.ReadUInt32LittleEndian(payload.AsSpan(1));
        DataKey key = now.Keys.FirstOrDefault(k => k.Id == id) ?? throw Unreadable($"its data key {id} is not in this manager's key file");
        byte[] text = KeyEncryption.Decrypt(key.Derive(Purpose), payload.AsSpan(HeaderBytes), payload.AsSpan(0, HeaderBytes))
            ?? throw Unreadable("it has been modified since it was written");
        Volatile.Write(ref _usedKey, id);
        isCurrent = now.IsLocked && id == now.Current.Id;
        return ByteString.CopyFrom(text);
    }

    private static SwarmException Unreadable(string why) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"failed to decrypt a private key: {why}. Restore the entire state directory from a single backup, or delete it and rejoin"
        );
}
