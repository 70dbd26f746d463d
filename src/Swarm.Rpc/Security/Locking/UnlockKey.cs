// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>
/// An immutable key that encrypts managers' on-disk keys and is required to start a locked manager. The cluster stores it, and operators
/// keep a copy.
/// </summary>
/// <remarks>The string format matches SwarmKit's: <c>SWMKEY-1-</c> followed by 32 bytes in unpadded Base64 (43 characters).</remarks>
public sealed class UnlockKey : IEquatable<UnlockKey>
{
    /// <summary>The key length, in bytes.</summary>
    internal const int KeyBytes = 32;

    private const string Prefix = "SWMKEY-1-";
    private const int EncodedLength = 43;
    private const string KeyHint =
        "Copy the complete key from a running manager: 'swarmctl cluster unlock-key default' (Docker: 'docker swarm unlock-key').";

    private readonly byte[] _bytes;

    private UnlockKey(byte[] bytes) => _bytes = bytes;

    /// <summary>Gets the key as a string. Treat it as a secret and never log it.</summary>
    public string Text => Prefix + Convert.ToBase64String(_bytes).TrimEnd('=');

    /// <summary>Gets the raw key bytes. Treat them as a secret.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Creates a new key.</summary>
    /// <param name="issuer">The issuer that supplies the random bytes.</param>
    public static UnlockKey Create(CertificateIssuer issuer)
    {
        ArgumentNullException.ThrowIfNull(issuer);
        return FromBytes([.. issuer.CreateTokenSecret(), .. issuer.CreateTokenSecret()]);
    }

    /// <summary>Creates a key from its bytes, for example from the cluster object.</summary>
    /// <param name="bytes">Exactly <see cref="KeyBytes"/> bytes, which are copied.</param>
    /// <exception cref="SwarmException">InvalidArgument: the key has the wrong length.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static UnlockKey FromBytes(ReadOnlySpan<byte> bytes) =>
        bytes.Length == KeyBytes
            ? new UnlockKey(bytes.ToArray())
            : throw Invalid($"an unlock key must be {KeyBytes} bytes, but this key is {bytes.Length}");

    /// <summary>Parses a key.</summary>
    /// <param name="text">The key to parse. Leading and trailing whitespace is ignored.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the key is invalid. The message explains the problem and how to get a valid key, without revealing the key.
    /// </exception>
    public static UnlockKey Parse(string? text)
    {
        string trimmed = text?.Trim() ?? "";
        if (trimmed.Length == 0)
        {
            throw Invalid($"the unlock key is empty. {KeyHint}");
        }

        if (trimmed.StartsWith("SWMTKN-", StringComparison.Ordinal))
        {
            throw Invalid($"this is a join token, but an unlock key starts with {Prefix}. {KeyHint}");
        }

        if (!trimmed.StartsWith(Prefix, StringComparison.Ordinal))
        {
            throw Invalid($"this is not an unlock key because it does not start with {Prefix}. {KeyHint}");
        }

        string encoded = trimmed[Prefix.Length..];
        if (encoded.Length != EncodedLength)
        {
            throw Invalid($"an unlock key has {EncodedLength} characters after {Prefix}, but this key has {encoded.Length}. {KeyHint}");
        }

        byte[] bytes = new byte[KeyBytes];
        return encoded.All(IsBase64) && Convert.TryFromBase64String(encoded + "=", bytes, out int written) && written == KeyBytes
            ? new UnlockKey(bytes)
            : throw Invalid($"after {Prefix}, an unlock key contains only letters, digits, '+' and '/'. {KeyHint}");
    }

    /// <summary>Gets the key bytes as stored in the cluster object.</summary>
    /// <returns>A copy of the bytes.</returns>
    public ByteString ToByteString() => ByteString.CopyFrom(_bytes);

    /// <inheritdoc/>
    public bool Equals(UnlockKey? other) => other is not null && CryptographicOperations.FixedTimeEquals(_bytes, other._bytes);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as UnlockKey);

    /// <inheritdoc/>
    public override int GetHashCode() => BitConverter.ToInt32(SHA256.HashData(_bytes));

    /// <summary>Returns the key with its secret redacted.</summary>
    /// <returns>The key prefix followed by an ellipsis.</returns>
    public override string ToString() => Prefix + "…";

    private static bool IsBase64(char c) => char.IsAsciiLetterOrDigit(c) || c is '+' or '/';

    private static SwarmException Invalid(string what) => new(SwarmErrorCode.InvalidArgument, what);
}
