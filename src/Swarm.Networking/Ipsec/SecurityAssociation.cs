// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// A one-way IPsec security association using transport-mode ESP with AES-GCM (<c>rfc4106(gcm(aes))</c>), identified by its destination and
/// SPI. It must be installed on both hosts, and return traffic needs a separate one.
/// </summary>
/// <param name="Source">The host that encrypts.</param>
/// <param name="Destination">The host that decrypts.</param>
/// <param name="Spi">
/// The security parameter index (256 or higher), carried in each packet so that the receiver can look up the association.
/// </param>
/// <param name="RequestId">
/// A local ID, never sent on the wire, by which policies select the association and its owner recognizes it.
/// </param>
/// <param name="Key">
/// The key. It is null only when read back from a kernel that redacts keys, or for an association that uses another algorithm.
/// </param>
internal sealed record SecurityAssociation(IPAddress Source, IPAddress Destination, uint Spi, uint RequestId, EspKey? Key)
{
    /// <summary>The length of each packet's integrity check value: 8, 12 or 16 bytes. The default is 16.</summary>
    public int IcvBytes { get; init; } = 16;

    /// <summary>
    /// The replay window size, from 0 to 4096 packets. The receiver rejects duplicates and packets older than the window. The default of 0
    /// disables replay protection. When it is enabled, a sender must not reset its sequence numbers under the same key, or its packets are
    /// rejected until the numbers catch up.
    /// </summary>
    public int ReplayWindow { get; init; }

    /// <summary>The packet mark to match. The default matches all packets.</summary>
    public IpsecMark Mark { get; init; }
}

/// <summary>An association and its counters.</summary>
/// <param name="Packets">The number of encrypted or decrypted packets.</param>
/// <param name="Bytes">The number of encrypted or decrypted bytes.</param>
/// <param name="Sequence">The last outbound sequence number. The association stops encrypting once it reaches 4,294,967,295.</param>
/// <param name="IntegrityFailures">The number of packets that failed the integrity check, for example because of a key mismatch.</param>
/// <param name="Replayed">The number of packets rejected as replays.</param>
internal sealed record SecurityAssociationStatus(
    SecurityAssociation Association,
    ulong Packets,
    ulong Bytes,
    uint Sequence,
    uint IntegrityFailures,
    uint Replayed
);

/// <summary>
/// An AES-GCM key for ESP encryption and authentication (RFC 4106). Keys are compared by value, and <see cref="ToString"/> never reveals
/// the key material.
/// </summary>
internal sealed class EspKey : IEquatable<EspKey>
{
    private const int SaltBytes = 4;
    private readonly byte[] _bytes;

    /// <summary>Creates a key.</summary>
    /// <param name="aes">The AES key: 16, 24 or 32 bytes.</param>
    /// <param name="salt">
    /// The nonce prefix. Associations that share an AES key must use different salts, because nonce reuse breaks AES-GCM.
    /// </param>
    /// <exception cref="ArgumentException">The AES key length is invalid.</exception>
    public EspKey(ReadOnlySpan<byte> aes, uint salt)
    {
        _bytes = aes.Length is 16 or 24 or 32
            ? new byte[aes.Length + SaltBytes]
            : throw new ArgumentException($"an AES key must be 16, 24 or 32 bytes long, not {aes.Length}", nameof(aes));
        aes.CopyTo(_bytes);
        BinaryPrimitives.WriteUInt32BigEndian(_bytes.AsSpan(aes.Length), salt);
    }

    private EspKey(byte[] bytes) => _bytes = bytes;

    /// <summary>The AES key followed by the salt, as the kernel expects.</summary>
    internal ReadOnlySpan<byte> Bytes => _bytes;

    public bool Equals(EspKey? other) => other is not null && CryptographicOperations.FixedTimeEquals(_bytes, other._bytes);

    public override bool Equals(object? obj) => Equals(obj as EspKey);

    public override int GetHashCode() => BinaryPrimitives.ReadInt32BigEndian(_bytes.AsSpan(_bytes.Length - SaltBytes));

    /// <summary>Returns the key type without revealing the key.</summary>
    /// <returns>A string such as "AES-128".</returns>
    public override string ToString() => $"AES-{8 * (_bytes.Length - SaltBytes)}";

    /// <summary>
    /// Parses a key reported by the kernel. Returns null if it is all zeros, which is how a locked-down kernel redacts keys.
    /// </summary>
    internal static EspKey? Read(ReadOnlySpan<byte> bytes) =>
        bytes.Length is 16 + SaltBytes or 24 + SaltBytes or 32 + SaltBytes && bytes.ContainsAnyExcept((byte)0)
            ? new EspKey(bytes.ToArray())
            : null;
}
