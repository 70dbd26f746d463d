// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;

namespace Swarm.Raft.Storage;

/// <summary>
/// Encrypts and authenticates data before it is written to the disk. Each record of the log and each chunk of a snapshot is encrypted
/// separately, in place. A cipher can have several keys: it encrypts with the current key and decrypts with all keys. So keys can be
/// changed at run time (<see cref="RaftDisk.Rotate"/>). Implementations must be thread-safe.
/// </summary>
public interface ILogCipher
{
    /// <summary>
    /// Gets the number of bytes that encryption adds, for example for a nonce and a tag: 0 to 256, the same for all keys.
    /// </summary>
    int Overhead { get; }

    /// <summary>Returns whether the cipher can decrypt data with a key.</summary>
    /// <param name="keyId">The id of the key, as <see cref="Encrypt"/> returned it.</param>
    /// <returns>True if the cipher has the key.</returns>
    bool HasKey(uint keyId);

    /// <summary>Encrypts data in place. A nonce must never be used twice with the same key, even after a restart.</summary>
    /// <param name="text">The plain data, followed by <see cref="Overhead"/> free bytes. The encrypted data uses the complete span.</param>
    /// <param name="associated">Data that is authenticated but not encrypted. Decryption needs the same data.</param>
    /// <returns>The id of the key; 0 only if nothing was encrypted.</returns>
    /// <exception cref="CryptographicException">The encryption failed.</exception>
    uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated);

    /// <summary>Decrypts data in place.</summary>
    /// <param name="keyId">The id of the key. The cipher must have this key.</param>
    /// <param name="text">The encrypted data. After the call, it contains the plain data, followed by <see cref="Overhead"/> bytes without
    /// meaning.</param>
    /// <param name="associated">The data that was authenticated together with the encrypted data.</param>
    /// <exception cref="CryptographicException">The encrypted data or the associated data was changed.</exception>
    void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated);
}
