// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Rpc;

/// <summary>The token that a new node needs to join a cluster: <c>SWMTKN-1-DIGEST-SECRET</c>. Immutable.</summary>
/// <remarks>
/// The digest pins the root certificate: it is the SHA-256 hash of the exact PEM bytes (50 base-36 characters). The secret is 16 random
/// bytes (25 base-36 characters) that authorize the node to join and determine its role.
/// </remarks>
public sealed class JoinToken
{
    /// <summary>The number of random bytes in the secret.</summary>
    internal const int SecretBytes = 16;

    private const int DigestLength = 50;
    private const int SecretLength = 25;
    private const string Digits = "0123456789abcdefghijklmnopqrstuvwxyz";
    private const string TokenHint =
        "Copy the complete token from a manager: 'swarmctl cluster inspect default' (Docker: 'docker swarm join-token worker').";

    private JoinToken(string text, string rootDigest)
    {
        Text = text;
        RootDigest = rootDigest;
    }

    /// <summary>Gets the full token, including its secret. Share it only with nodes and never log it.</summary>
    public string Text { get; }

    /// <summary>Gets the root certificate digest as 50 base-36 characters.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string RootDigest { get; }

    /// <summary>Creates a token.</summary>
    /// <param name="rootPem">The exact bytes of the root certificates that managers send to joining nodes.</param>
    /// <param name="secret">Exactly <see cref="SecretBytes"/> random bytes.</param>
    /// <exception cref="ArgumentException">The secret has the wrong length.</exception>
    public static JoinToken Create(ByteString rootPem, ReadOnlySpan<byte> secret)
    {
        if (secret.Length != SecretBytes)
        {
            throw new ArgumentException($"A join token secret must be {SecretBytes} bytes, not {secret.Length}.", nameof(secret));
        }

        string digest = DigestOf(rootPem);
        return new JoinToken($"SWMTKN-1-{digest}-{SwarmId.FormatBase36(secret, SecretLength)}", digest);
    }

    /// <summary>Parses a token.</summary>
    /// <param name="text">The token to parse. Leading and trailing whitespace is ignored.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the token is invalid. The message explains the problem and how to get a valid token, without revealing the token.
    /// </exception>
    public static JoinToken Parse(string? text)
    {
        string token = (text ?? "").Trim();
        if (token.Length == 0)
        {
            throw Invalid("the join token is missing");
        }

        string[] parts = token.Split('-');
        if (parts[0] != "SWMTKN")
        {
            throw Invalid("this is not a join token because it does not start with SWMTKN-");
        }

        if (parts.Length > 1 && parts[1] is not ("1" or "2"))
        {
            throw Invalid($"the join token has unknown version {Shorten(parts[1])}. Only versions 1 and 2 are supported");
        }

        int skip = parts.Length > 1 && parts[1] == "2" ? 3 : 2;
        if (parts.Length < skip + 2)
        {
            throw Invalid("the join token is incomplete");
        }

        if (parts.Length > skip + 2)
        {
            throw Invalid("the join token has extra trailing characters");
        }

        if (skip == 3 && parts[2] != "0")
        {
            throw parts[2] == "1"
                ? new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    "this join token's cluster requires FIPS mode, which this node does not support"
                )
                : Invalid("the join token's FIPS flag must be 0 or 1");
        }

        CheckPart(parts[skip], DigestLength, "digest");
        CheckPart(parts[skip + 1], SecretLength, "secret");
        return new JoinToken(token, parts[skip]);
    }

    /// <summary>
    /// Derives a token from the worker token that admits only nodes reserved under one name. It doesn't reveal the worker token, and stops
    /// working when that token is rotated.
    /// </summary>
    /// <param name="name">The nodes' <c>Placement.ReservedFor</c> option: 1 to 63 letters, digits, hyphens or underscores.</param>
    /// <exception cref="SwarmException">InvalidArgument: the name is invalid.</exception>
    public JoinToken ForReservedNodes(string name)
    {
        if (!ReservedNodes.IsName(name))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "a reservation name must have 1 to 63 letters, digits, '-' or '_'");
        }

        byte[] secret = HMACSHA256.HashData(Encoding.UTF8.GetBytes(Text), Encoding.UTF8.GetBytes($"{ReservedNodes.Label}={name}"));
        return new JoinToken(Text[..^SecretLength] + SwarmId.FormatBase36(secret.AsSpan(0, SecretBytes), SecretLength), RootDigest);
    }

    /// <summary>Checks whether the token matches a root certificate.</summary>
    /// <param name="rootPem">The exact bytes received.</param>
    /// <returns>True if the digests are equal.</returns>
    public bool Matches(ByteString rootPem) => FixedTimeEquals(RootDigest, DigestOf(rootPem));

    /// <summary>Throws if a root certificate does not match the token.</summary>
    /// <param name="rootPem">The exact bytes received.</param>
    /// <exception cref="SwarmException">PermissionDenied: the root certificate does not match the token.</exception>
    public void CheckRoot(ByteString rootPem)
    {
        if (!Matches(rootPem))
        {
            throw CreateWrongRootError();
        }
    }

    /// <summary>Computes a root certificate's digest in the format used in tokens.</summary>
    /// <param name="rootPem">The exact PEM bytes.</param>
    /// <returns>The digest as 50 base-36 characters.</returns>
    internal static string DigestOf(ByteString rootPem) => SwarmId.FormatBase36(SHA256.HashData(rootPem.Span), DigestLength);

    /// <summary>Compares a received token with a stored token in constant time to prevent timing attacks.</summary>
    /// <param name="stored">The stored token. An empty token never matches.</param>
    /// <param name="given">The token that the node sent.</param>
    /// <returns>True if they are equal.</returns>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool FixedTimeEquals(string stored, string given) =>
        stored.Length > 0 && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(stored), Encoding.UTF8.GetBytes(given));

    /// <summary>Returns the token with its secret redacted, making it safe to log.</summary>
    /// <returns>SWMTKN-1-DIGEST-….</returns>
    public override string ToString() => Text[..^SecretLength] + "…";

    internal static SwarmException CreateWrongRootError() =>
        new(
            SwarmErrorCode.PermissionDenied,
            "the join token does not belong to this cluster: the manager's root certificate has a different digest. Check the address. "
                + TokenHint
        );

    private static void CheckPart(string part, int length, string what)
    {
        if (part.Length != length)
        {
            string problem = part.Length < length ? "too short" : "too long";
            throw Invalid(
                string.Create(
                    CultureInfo.InvariantCulture,
                    $"the join token is {problem}: its {what} has {part.Length} characters instead of {length}"
                )
            );
        }

        if (part.AsSpan().ContainsAnyExcept(Digits))
        {
            throw Invalid($"the join token is malformed: its {what} can contain only digits and lowercase letters");
        }
    }

    private static string Shorten(string text) => text.Length <= 8 ? $"'{text}'" : $"'{text[..8]}…'";

    private static SwarmException Invalid(string what) => new(SwarmErrorCode.InvalidArgument, $"{what}. {TokenHint}");
}
