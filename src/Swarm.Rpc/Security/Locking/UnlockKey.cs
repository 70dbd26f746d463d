// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>
/// The key that unlocks locked managers when they start. It encrypts the keys that managers store on disk. The cluster stores it, and
/// operators keep a copy. Immutable.
/// </summary>
/// <remarks>The text has the same form as in SwarmKit: <c>SWMKEY-1-</c> and 32 bytes in Base64 without padding (43 characters).</remarks>
public sealed class UnlockKey : IEquatable<UnlockKey>
{
    /// <summary>The length of the key in bytes: 32.</summary>
    internal const int KeyBytes = 32;

    private const string Prefix = "SWMKEY-1-";
    private const int EncodedLength = 43;
    private const string HowToGetIt =
        "Copy the complete key from a running manager: 'swarmctl cluster unlock-key default' (Docker: 'docker swarm unlock-key').";

    private readonly byte[] _bytes;

    private UnlockKey(byte[] bytes) => _bytes = bytes;

    /// <summary>Gets the key as text. This is a secret: never log it.</summary>
    public string Text => Prefix + Convert.ToBase64String(_bytes).TrimEnd('=');

    /// <summary>Gets the bytes of the key. This is a secret.</summary>
    public ReadOnlySpan<byte> Bytes => _bytes;

    /// <summary>Creates a new key.</summary>
    /// <param name="issuer">Creates the random bytes: two secrets of join tokens.</param>
    public static UnlockKey Create(CertificateIssuer issuer)
    {
        ArgumentNullException.ThrowIfNull(issuer);
        return FromBytes([.. issuer.CreateTokenSecret(), .. issuer.CreateTokenSecret()]);
    }

    /// <summary>Creates a key from its bytes, for example from the cluster object.</summary>
    /// <param name="bytes">Exactly <see cref="KeyBytes"/> bytes. They are copied.</param>
    /// <exception cref="SwarmException">InvalidArgument: the number of bytes is wrong.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static UnlockKey FromBytes(ReadOnlySpan<byte> bytes) =>
        bytes.Length == KeyBytes
            ? new UnlockKey(bytes.ToArray())
            : throw Invalid($"an unlock key must have {KeyBytes} bytes, but this key has {bytes.Length}");

    /// <summary>Parses a key.</summary>
    /// <param name="text">The text that the user entered. Spaces around it are ignored.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the key is not valid. The message says why and how to get a valid key. It never contains the key.
    /// </exception>
    public static UnlockKey Parse(string? text)
    {
        string trimmed = text?.Trim() ?? "";
        if (trimmed.Length == 0)
        {
            throw Invalid($"the unlock key is empty. {HowToGetIt}");
        }

        if (trimmed.StartsWith("SWMTKN-", StringComparison.Ordinal))
        {
            throw Invalid($"this is a join token, but an unlock key starts with {Prefix}. {HowToGetIt}");
        }

        if (!trimmed.StartsWith(Prefix, StringComparison.Ordinal))
        {
            throw Invalid($"this is not an unlock key, because it does not start with {Prefix}. {HowToGetIt}");
        }

        string encoded = trimmed[Prefix.Length..];
        if (encoded.Length != EncodedLength)
        {
            throw Invalid($"an unlock key has {EncodedLength} characters after {Prefix}, but this key has {encoded.Length}. {HowToGetIt}");
        }

        byte[] bytes = new byte[KeyBytes];
        return encoded.All(IsBase64) && Convert.TryFromBase64String(encoded + "=", bytes, out int written) && written == KeyBytes
            ? new UnlockKey(bytes)
            : throw Invalid($"after {Prefix}, an unlock key contains only letters, digits, '+' and '/'. {HowToGetIt}");
    }

    /// <summary>Gets the bytes of the key in the form that the cluster object contains.</summary>
    /// <returns>A copy of the bytes.</returns>
    public ByteString ToByteString() => ByteString.CopyFrom(_bytes);

    /// <inheritdoc/>
    public bool Equals(UnlockKey? other) => other is not null && CryptographicOperations.FixedTimeEquals(_bytes, other._bytes);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as UnlockKey);

    /// <inheritdoc/>
    public override int GetHashCode() => BitConverter.ToInt32(SHA256.HashData(_bytes));

    /// <summary>Returns a text that does not contain the secret.</summary>
    /// <returns>The prefix of an unlock key.</returns>
    public override string ToString() => Prefix + "…";

    private static bool IsBase64(char c) => char.IsAsciiLetterOrDigit(c) || c is '+' or '/';

    private static SwarmException Invalid(string what) => new(SwarmErrorCode.InvalidArgument, what);
}
