// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;

namespace Swarm.Raft.Storage;

/// <summary>
/// Encrypts and authenticates data at rest. Each log record and snapshot chunk is encrypted separately, in place. A cipher encrypts with
/// its current key but can decrypt with any key it holds, which allows rotation at run time (<see cref="RaftDisk.Rotate"/>).
/// Implementations must be thread-safe.
/// </summary>
public interface ILogCipher
{
    /// <summary>
    /// Gets the number of bytes that encryption adds, such as a nonce and tag. Must be from 0 to 256 and the same for all keys.
    /// </summary>
    int Overhead { get; }

    /// <summary>Returns whether the given key is available for decryption.</summary>
    /// <param name="keyId">The key id returned by <see cref="Encrypt"/>.</param>
    /// <returns>True if the cipher has the key.</returns>
    bool HasKey(uint keyId);

    /// <summary>Encrypts data in place. A nonce must never be used twice with the same key, even after a restart.</summary>
    /// <param name="text">The plaintext, followed by <see cref="Overhead"/> spare bytes. On return, the ciphertext fills the span.</param>
    /// <param name="associated">Additional data to authenticate but not encrypt. The same data is required for decryption.</param>
    /// <returns>The id of the key used, or 0 if the data was left unencrypted.</returns>
    /// <exception cref="CryptographicException">The encryption failed.</exception>
    uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated);

    /// <summary>Decrypts data in place.</summary>
    /// <param name="keyId">The id of a key held by this cipher.</param>
    /// <param name="text">The ciphertext. On return, holds the plaintext followed by <see cref="Overhead"/> unspecified bytes.</param>
    /// <param name="associated">The associated data supplied during encryption.</param>
    /// <exception cref="CryptographicException">The ciphertext or associated data has been modified.</exception>
    void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated);
}
