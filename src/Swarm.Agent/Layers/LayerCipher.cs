// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Swarm.Agent.Layers;

/// <summary>Encrypts or decrypts the chunks of one file, in order. Not thread-safe.</summary>
/// <remarks>
/// A file is a header, and then chunks that each end with an AES-GCM tag. The header's salt gives each attempt its own key, and a chunk's
/// number is its nonce. Only the last chunk is shorter than <see cref="ChunkBytes"/>, so a truncated file is detected.
/// </remarks>
internal sealed class LayerCipher : IDisposable
{
    public const int KeyBytes = 32;
    public const int SaltBytes = 32;
    public const int HeaderBytes = 4 + SaltBytes;
    public const int TagBytes = 16;

    /// <summary>The size of a chunk, with its tag.</summary>
    public const int ChunkBytes = 256 * 1024;

    private readonly AesGcm _aes;
    private readonly byte[] _nonce = new byte[12];
    private long _chunks;

    public LayerCipher(ReadOnlySpan<byte> key, ReadOnlySpan<byte> header)
    {
        Span<byte> derived = stackalloc byte[KeyBytes];
        HKDF.Expand(HashAlgorithmName.SHA256, key, derived, header);
        _aes = new AesGcm(derived, TagBytes);
    }

    /// <summary>Gets the start of the header. The last byte is the format's version.</summary>
    public static ReadOnlySpan<byte> Magic => "SWL1"u8;

    /// <summary>Encrypts a chunk in place, and fills in its tag.</summary>
    public void Seal(Span<byte> chunk) => _aes.Encrypt(NextNonce(), chunk[..^TagBytes], chunk[..^TagBytes], chunk[^TagBytes..]);

    /// <summary>Decrypts a chunk in place, unless it is damaged, out of place, or has another key.</summary>
    public bool TryOpen(Span<byte> chunk)
    {
        if (chunk.Length < TagBytes)
        {
            return false;
        }

        try
        {
            _aes.Decrypt(NextNonce(), chunk[..^TagBytes], chunk[^TagBytes..], chunk[..^TagBytes]);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    public void Dispose() => _aes.Dispose();

    private byte[] NextNonce()
    {
        BinaryPrimitives.WriteInt64LittleEndian(_nonce, _chunks++);
        return _nonce;
    }
}
