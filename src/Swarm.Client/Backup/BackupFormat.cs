// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>The format of a backup file. All numbers are little-endian.</summary>
/// <remarks>
/// The preamble holds the magic "SWARMBKP" (8 bytes), the version (4), flags (4, bit 0: encrypted), a salt (16), the
/// PBKDF2-SHA256 iteration count (4), and the SHA-256 hash of these fields (32). Each frame after it holds its length (4), one backup part,
/// and the SHA-256 hash of the file so far (32), so corrupt, missing, reordered or duplicated frames are detected where they occur. The
/// last frame marks the end of the backup, and no data may follow it. Encrypted files protect each part with AES-256-GCM under the derived
/// key, using the frame number as the nonce and the preceding hash as associated data.
/// <para>
/// A backup with data has version 2, so that older programs refuse it. After its last backup part, each frame holds a snapshot part: one
/// export for each volume and workspace in its items, or a lone end for a workspace that was removed before its turn.
/// </para>
/// </remarks>
internal static class BackupFormat
{
    public const int KeyBytes = 32;
    public const int TagBytes = 16;
    public const int HashBytes = 32;
    public const int SaltBytes = 16;
    public const int PreambleBytes = 36;
    public const int LengthBytes = 4;

    // Backup parts are sent as RPC messages, so they cannot exceed the message size limit.
    public const int MaxFrameBytes = SwarmDefaults.MaxMessageSize + TagBytes;

    // OWASP's recommended iteration count for PBKDF2-SHA256. Files that exceed MaxRounds are rejected.
    public const int Rounds = 600_000;
    public const int MaxRounds = 10_000_000;

    public const uint Version = 1;
    public const uint DataVersion = 2;

    private const uint EncryptedFlag = 1;
    private const int NonceBytes = 12;

    private static ReadOnlySpan<byte> Magic => "SWARMBKP"u8;

    /// <summary>Checks whether a file starts with the magic bytes of a backup.</summary>
    public static bool HasMagic(ReadOnlySpan<byte> preamble) => preamble.StartsWith(Magic);

    public static uint VersionOf(ReadOnlySpan<byte> preamble) => BinaryPrimitives.ReadUInt32LittleEndian(preamble[8..]);

    /// <summary>Reads the encryption flag, salt and iteration count.</summary>
    public static (bool IsSealed, byte[] Salt, int Rounds) ReadEncryptionHeader(ReadOnlySpan<byte> preamble) =>
        (
            (BinaryPrimitives.ReadUInt32LittleEndian(preamble[12..]) & EncryptedFlag) != 0,
            preamble.Slice(16, SaltBytes).ToArray(),
            BinaryPrimitives.ReadInt32LittleEndian(preamble[32..])
        );

    /// <summary>Checks whether a format version is supported.</summary>
    public static bool IsKnown(uint version) => version is Version or DataVersion;

    /// <summary>Creates a preamble.</summary>
    /// <param name="salt">The salt, or null for an unencrypted file.</param>
    /// <param name="rounds">The PBKDF2 iteration count. Ignored without a salt.</param>
    public static byte[] Preamble(byte[]? salt, int rounds, bool hasData)
    {
        byte[] preamble = new byte[PreambleBytes];
        Magic.CopyTo(preamble);
        BinaryPrimitives.WriteUInt32LittleEndian(preamble.AsSpan(8), hasData ? DataVersion : Version);
        if (salt is not null)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(preamble.AsSpan(12), EncryptedFlag);
            salt.CopyTo(preamble, 16);
            BinaryPrimitives.WriteInt32LittleEndian(preamble.AsSpan(32), rounds);
        }

        return preamble;
    }

    public static byte[] EncryptFrame(AesGcm cipher, ulong number, ReadOnlySpan<byte> associatedData, ReadOnlySpan<byte> plain)
    {
        byte[] frame = new byte[plain.Length + TagBytes];
        cipher.Encrypt(Nonce(number), plain, frame.AsSpan(0, plain.Length), frame.AsSpan(plain.Length), associatedData);
        return frame;
    }

    /// <summary>Decrypts a frame. Returns null if the key is wrong.</summary>
    public static byte[]? DecryptFrame(AesGcm cipher, ulong number, ReadOnlySpan<byte> associatedData, ReadOnlySpan<byte> frame)
    {
        if (frame.Length < TagBytes)
        {
            return null;
        }

        byte[] plain = new byte[frame.Length - TagBytes];
        try
        {
            cipher.Decrypt(Nonce(number), frame[..plain.Length], frame[plain.Length..], plain, associatedData);
            return plain;
        }
        catch (AuthenticationTagMismatchException)
        {
            return null;
        }
    }

    private static byte[] Nonce(ulong number)
    {
        byte[] nonce = new byte[NonceBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(nonce, number);
        return nonce;
    }
}
