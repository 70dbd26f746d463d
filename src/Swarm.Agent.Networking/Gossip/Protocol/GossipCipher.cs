// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Swarm.Agent.Networking;

/// <summary>
/// Encrypts gossip messages with AES-GCM using cluster-wide keys. During key rotation, all members accept a new key before any of them
/// encrypts with it. Not thread-safe.
/// </summary>
internal sealed class GossipCipher : IDisposable
{
    /// <summary>The size of a nonce in bytes. Use a new random nonce for each message.</summary>
    public const int NonceBytes = 12;

    /// <summary>The number of bytes that encryption adds to a packet.</summary>
    public const int Overhead = 1 + NonceBytes + TagBytes;

    /// <summary>The number of bytes before the encrypted content of a stream.</summary>
    public const int HeaderBytes = 5;

    private const int TagBytes = 16;

    // Earlier format versions add padding, but Docker never used them.
    private const byte Version = 1;

    private readonly AesGcm[] _keys;

    /// <summary>Creates a cipher.</summary>
    /// <param name="keys">
    /// The keys, each 16, 24 or 32 bytes long. The first is used for encryption, and all are tried for decryption.
    /// </param>
    /// <exception cref="ArgumentException">No keys were provided.</exception>
    /// <exception cref="CryptographicException">A key has an invalid size.</exception>
    public GossipCipher(IReadOnlyCollection<ReadOnlyMemory<byte>> keys)
    {
        if (keys.Count == 0)
        {
            throw new ArgumentException("At least one key is required.", nameof(keys));
        }

        _keys = [.. keys.Select(static k => new AesGcm(k.Span, TagBytes))];
    }

    /// <summary>Encrypts a packet.</summary>
    /// <param name="nonce">A fresh random nonce of <see cref="NonceBytes"/> bytes.</param>
    public byte[] EncryptPacket(ReadOnlySpan<byte> message, ReadOnlySpan<byte> nonce)
    {
        byte[] packet = new byte[message.Length + Overhead];
        Encrypt(message, nonce, [], packet);
        return packet;
    }

    /// <summary>Decrypts a packet.</summary>
    /// <returns>The message, or null if the packet is corrupt or uses an unknown key.</returns>
    public byte[]? DecryptPacket(ReadOnlySpan<byte> packet) => Decrypt(packet, []);

    /// <summary>Encrypts the content of a stream.</summary>
    /// <param name="nonce">A fresh random nonce of <see cref="NonceBytes"/> bytes.</param>
    /// <returns>The header and the encrypted message.</returns>
    public byte[] EncryptStream(ReadOnlySpan<byte> message, ReadOnlySpan<byte> nonce)
    {
        byte[] stream = new byte[HeaderBytes + message.Length + Overhead];
        Span<byte> header = stream.AsSpan(0, HeaderBytes);
        header[0] = (byte)MessageKind.Encrypted;
        BinaryPrimitives.WriteInt32BigEndian(header[1..], message.Length + Overhead);
        Encrypt(message, nonce, header, stream.AsSpan(HeaderBytes));
        return stream;
    }

    /// <summary>Reads the header of a stream.</summary>
    /// <param name="header">The first <see cref="HeaderBytes"/> bytes.</param>
    /// <param name="maxBytes">The maximum size of the content.</param>
    /// <returns>The content length, or null if the stream is unencrypted or too large.</returns>
    public static int? ReadLength(ReadOnlySpan<byte> header, int maxBytes)
    {
        uint length = BinaryPrimitives.ReadUInt32BigEndian(header[1..HeaderBytes]);
        return header[0] == (byte)MessageKind.Encrypted && length <= maxBytes ? (int)length : null;
    }

    /// <summary>Decrypts the content of a stream.</summary>
    /// <param name="header">The first <see cref="HeaderBytes"/> bytes.</param>
    /// <returns>The message, or null if the stream is corrupt or uses an unknown key.</returns>
    public byte[]? DecryptStream(ReadOnlySpan<byte> header, ReadOnlySpan<byte> content) => Decrypt(content, header);

    public void Dispose() => Array.ForEach(_keys, static k => k.Dispose());

    private void Encrypt(ReadOnlySpan<byte> message, ReadOnlySpan<byte> nonce, ReadOnlySpan<byte> header, Span<byte> output)
    {
        output[0] = Version;
        nonce.CopyTo(output[1..]);
        Span<byte> encrypted = output.Slice(1 + NonceBytes, message.Length);
        Span<byte> tag = output[^TagBytes..];
        _keys[0].Encrypt(nonce, message, encrypted, tag, header);
    }

    private byte[]? Decrypt(ReadOnlySpan<byte> data, ReadOnlySpan<byte> header)
    {
        if (data.Length < Overhead || data[0] != Version)
        {
            return null;
        }

        ReadOnlySpan<byte> nonce = data.Slice(1, NonceBytes);
        ReadOnlySpan<byte> encrypted = data[(1 + NonceBytes)..^TagBytes];
        ReadOnlySpan<byte> tag = data[^TagBytes..];
        byte[] message = new byte[data.Length - Overhead];
        foreach (AesGcm key in _keys)
        {
            try
            {
                key.Decrypt(nonce, encrypted, tag, message, header);
                return message;
            }
            catch (AuthenticationTagMismatchException)
            {
                // Try the other keys, since the sender may be ahead or behind in key rotation.
            }
        }

        return null;
    }
}
