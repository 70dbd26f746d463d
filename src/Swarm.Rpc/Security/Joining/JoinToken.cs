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
/// The digest identifies the root certificate that the node can trust. It is the SHA-256 hash of the exact PEM bytes (50 characters in base
/// 36). The secret proves to the managers that the node may join, and defines its role. It has 16 random bytes (25 characters in base 36).
/// </remarks>
public sealed class JoinToken
{
    /// <summary>The number of random bytes in the secret.</summary>
    internal const int SecretBytes = 16;

    private const int DigestLength = 50;
    private const int SecretLength = 25;
    private const string Digits = "0123456789abcdefghijklmnopqrstuvwxyz";
    private const string HowToGetOne =
        "Copy the complete token from a manager: 'swarmctl cluster inspect default' (Docker: 'docker swarm join-token worker').";

    private JoinToken(string text, string rootDigest)
    {
        Text = text;
        RootDigest = rootDigest;
    }

    /// <summary>Gets the complete token. This is a secret: give it only to nodes and never log it.</summary>
    public string Text { get; }

    /// <summary>Gets the digest of the root certificate, 50 characters in base 36.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public string RootDigest { get; }

    /// <summary>Creates a token.</summary>
    /// <param name="rootPem">The exact bytes of the root certificates that managers send to joining nodes.</param>
    /// <param name="secret">Exactly <see cref="SecretBytes"/> random bytes.</param>
    /// <exception cref="ArgumentException">The secret has another length.</exception>
    public static JoinToken Create(ByteString rootPem, ReadOnlySpan<byte> secret)
    {
        if (secret.Length != SecretBytes)
        {
            throw new ArgumentException($"The secret of a join token has {SecretBytes} bytes, not {secret.Length}.", nameof(secret));
        }

        string digest = DigestOf(rootPem);
        return new JoinToken($"SWMTKN-1-{digest}-{Base36.Format(secret, SecretLength)}", digest);
    }

    /// <summary>Parses a token.</summary>
    /// <param name="text">The text that the user entered. Spaces around it are ignored.</param>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the token is not valid. The message says why and how to get a valid token. It never contains the token.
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
            throw Invalid("this is not a join token, because it does not start with SWMTKN-");
        }

        if (parts.Length > 1 && parts[1] is not ("1" or "2"))
        {
            throw Invalid($"the join token has the unknown version {Shorten(parts[1])}, but only versions 1 and 2 are supported");
        }

        int skip = parts.Length > 1 && parts[1] == "2" ? 3 : 2;
        if (parts.Length < skip + 2)
        {
            throw Invalid("the join token is incomplete");
        }

        if (parts.Length > skip + 2)
        {
            throw Invalid("the join token has extra characters at its end");
        }

        if (skip == 3 && parts[2] != "0")
        {
            throw parts[2] == "1"
                ? new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    "the cluster of this join token requires FIPS mode, which this node does not support"
                )
                : Invalid("the FIPS part of the join token is neither 0 nor 1");
        }

        CheckPart(parts[skip], DigestLength, "digest");
        CheckPart(parts[skip + 1], SecretLength, "secret");
        return new JoinToken(token, parts[skip]);
    }

    /// <summary>Checks whether the token belongs to a root certificate.</summary>
    /// <param name="rootPem">The exact bytes received.</param>
    /// <returns>True if the digests are equal.</returns>
    public bool Matches(ByteString rootPem) => FixedTimeEquals(RootDigest, DigestOf(rootPem));

    /// <summary>Checks that a root certificate belongs to the token.</summary>
    /// <param name="rootPem">The exact bytes received.</param>
    /// <exception cref="SwarmException">PermissionDenied: the root certificate does not belong to the token.</exception>
    public void CheckRoot(ByteString rootPem)
    {
        if (!Matches(rootPem))
        {
            throw CreateWrongRootError();
        }
    }

    /// <summary>Computes the digest of a root certificate in the form that tokens contain.</summary>
    /// <param name="rootPem">The exact PEM bytes.</param>
    /// <returns>50 characters in base 36.</returns>
    internal static string DigestOf(ByteString rootPem) => Base36.Format(SHA256.HashData(rootPem.Span), DigestLength);

    /// <summary>
    /// Compares a token that a node sent with a stored token. The duration does not depend on the position of a difference, so it reveals
    /// nothing about the stored token.
    /// </summary>
    /// <param name="stored">The stored token. An empty token is never equal.</param>
    /// <param name="given">The token that the node sent.</param>
    /// <returns>True if they are equal.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool FixedTimeEquals(string stored, string given) =>
        stored.Length > 0 && CryptographicOperations.FixedTimeEquals(Encoding.UTF8.GetBytes(stored), Encoding.UTF8.GetBytes(given));

    /// <summary>Returns the token without its secret. You can log this text.</summary>
    /// <returns>SWMTKN-1-DIGEST-….</returns>
    public override string ToString() => Text[..^SecretLength] + "…";

    internal static SwarmException CreateWrongRootError() =>
        new(
            SwarmErrorCode.PermissionDenied,
            "the join token does not belong to this cluster: the manager has a root certificate with another digest. Check the address. "
                + HowToGetOne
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
            throw Invalid($"the join token is damaged: its {what} can contain only digits and lower-case letters");
        }
    }

    private static string Shorten(string text) => text.Length <= 8 ? $"'{text}'" : $"'{text[..8]}…'";

    private static SwarmException Invalid(string what) => new(SwarmErrorCode.InvalidArgument, $"{what}. {HowToGetOne}");
}
