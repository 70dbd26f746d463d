// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Text;
using Swarm.Core;
using Swarm.Unix;

namespace Swarm.Client;

/// <summary>
/// A backup encryption key. It can be any string, such as a passphrase, 32 random bytes in Base64, or the cluster's unlock key. Keep it
/// secret and safe: an encrypted backup cannot be restored without it. Immutable.
/// </summary>
public sealed class BackupKey
{
    /// <summary>The minimum key length, in bytes.</summary>
    internal const int MinBytes = 12;

    /// <summary>The maximum length of a key: 4,096 bytes.</summary>
    public const int MaxBytes = 4096;

    private readonly byte[] _text;

    /// <summary>Creates a key from a string.</summary>
    /// <param name="text">The key text. Trailing line breaks are ignored.</param>
    /// <exception cref="SwarmException">InvalidArgument: the key is too short or too long. The message never includes the key.</exception>
    public BackupKey(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        _text = ToBytes(text);
        if (_text.Length is < MinBytes or > MaxBytes)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the backup key is {_text.Length} bytes long, but must be {MinBytes} to {MaxBytes} bytes. Generate a key with: openssl "
                    + "rand -base64 32"
            );
        }
    }

    /// <summary>Gets the PBKDF2 iteration count for new backups. Readers take the count from the file header.</summary>
    internal int Rounds { get; init; } = BackupFormat.Rounds;

    /// <summary>Gets why the key file is unfit, and so only opens backups that were made with the same mistake.</summary>
    internal string? Problem { get; private init; }

    // Backups of release efafaf4db took any key file for UTF-8, including its byte order mark and invalid bytes.
    private byte[]? Undecoded { get; init; }

    /// <summary>Reads a key from a file.</summary>
    /// <param name="path">The path of a file that contains only the key.</param>
    /// <exception cref="SwarmException">
    /// NotFound: the file cannot be read. InvalidArgument: its content is too short or too long.
    /// </exception>
    public static BackupKey FromFile(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        byte[] bytes;
        try
        {
            bytes = UserFiles.ReadBytes(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new SwarmException(SwarmErrorCode.NotFound, $"cannot read the key file {path}: {FileErrors.Explain(path, e)}", e);
        }

        string undecoded = Encoding.UTF8.GetString(bytes);
        try
        {
            return new BackupKey(UserFiles.Decode(bytes, $"the key file {path}")) { Undecoded = ToBytes(undecoded) };
        }
        catch (Exception e) when (e is IOException or SwarmException)
        {
            return ToBytes(undecoded).Length is >= MinBytes and <= MaxBytes
                ? new BackupKey(undecoded) { Problem = e.Message }
                : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot use {path}: {e.Message}", e);
        }
    }

    /// <summary>Derives the key that encrypts a new backup.</summary>
    internal byte[] Derive(byte[] salt) =>
        Problem is null ? Derive(_text, salt, Rounds) : throw new SwarmException(SwarmErrorCode.InvalidArgument, Problem);

    /// <summary>Derives each key that an existing backup may have been encrypted with.</summary>
    internal IEnumerable<byte[]> DeriveAll(byte[] salt, int rounds)
    {
        yield return Derive(_text, salt, rounds);
        if (Undecoded is not null && !Undecoded.AsSpan().SequenceEqual(_text))
        {
            yield return Derive(Undecoded, salt, rounds);
        }
    }

    private static byte[] Derive(byte[] text, byte[] salt, int rounds) =>
        Rfc2898DeriveBytes.Pbkdf2(text, salt, rounds, HashAlgorithmName.SHA256, BackupFormat.KeyBytes);

    private static byte[] ToBytes(string text) => Encoding.UTF8.GetBytes(text.TrimEnd('\r', '\n'));
}
