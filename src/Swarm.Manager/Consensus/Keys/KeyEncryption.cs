// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;

namespace Swarm.Manager;

/// <summary>
/// Encrypts small, rarely changed data such as key files with AES-256-GCM. A random 96-bit nonce is prepended to the ciphertext. This is
/// safe for up to 2^32 messages per key (NIST SP 800-38D §8.3), and key files are written only a few times per key.
/// </summary>
internal static class KeyEncryption
{
    internal const int Overhead = NonceBytes + TagBytes;
    private const int NonceBytes = 12;
    private const int TagBytes = 16;

    internal static byte[] Encrypt(
        ReadOnlySpan<byte> key,
        ReadOnlySpan<byte> text,
        ReadOnlySpan<byte> associated,
        Action<Span<byte>> random
    )
    {
        byte[] encryptedText = new byte[text.Length + Overhead];
        Span<byte> nonce = encryptedText.AsSpan(0, NonceBytes);
        random(nonce);
        using var aes = new AesGcm(key, TagBytes);
        aes.Encrypt(nonce, text, encryptedText.AsSpan(NonceBytes, text.Length), encryptedText.AsSpan(NonceBytes + text.Length), associated);
        return encryptedText;
    }

    /// <summary>Returns the plaintext, or null if the key is wrong or the ciphertext has been modified.</summary>
    internal static byte[]? Decrypt(ReadOnlySpan<byte> key, ReadOnlySpan<byte> encryptedText, ReadOnlySpan<byte> associated)
    {
        if (encryptedText.Length < Overhead)
        {
            return null;
        }

        byte[] text = new byte[encryptedText.Length - Overhead];
        using var aes = new AesGcm(key, TagBytes);
        try
        {
            aes.Decrypt(
                encryptedText[..NonceBytes],
                encryptedText.Slice(NonceBytes, text.Length),
                encryptedText[(NonceBytes + text.Length)..],
                text,
                associated
            );
            return text;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }
}
