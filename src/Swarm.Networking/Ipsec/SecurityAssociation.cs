// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Net;
using System.Security.Cryptography;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// Defines the encryption of packets from one host to another: ESP in transport mode with AES-GCM (<c>rfc4106(gcm(aes))</c>). Both hosts
/// need the same association. The other direction needs a second association. The destination and the SPI identify an association.
/// </summary>
/// <param name="Source">The host that encrypts.</param>
/// <param name="Destination">The host that decrypts.</param>
/// <param name="Spi">
/// The security parameter index, from 256. Each packet contains this number, and the receiver uses it to find the association.
/// </param>
/// <param name="RequestId">
/// The id that policies use to select the association. Its owner also uses the id to find it. Packets do not contain the id.
/// </param>
/// <param name="Key">The key. Null only in lists: the kernel does not return the key, or the association uses another algorithm.</param>
internal sealed record SecurityAssociation(IPAddress Source, IPAddress Destination, uint Spi, uint RequestId, EspKey? Key)
{
    /// <summary>The length in bytes of the integrity check value at the end of each packet: 8, 12 or 16. Default: 16.</summary>
    public int IcvBytes { get; init; } = 16;

    /// <summary>
    /// The size of the replay window, 0 to 4096 packets. The receiver rejects duplicates, and packets that are older than the window.
    /// Default: 0, which disables this check, so that a recorded packet can be sent again. If the check is enabled, a sender must not
    /// restart its sequence numbers with the same key. Otherwise the receiver rejects its packets until the numbers have caught up.
    /// </summary>
    public int ReplayWindow { get; init; }

    /// <summary>Selects packets with this mark. Default: all packets.</summary>
    public IpsecMark Mark { get; init; }
}

/// <summary>An association and its counters.</summary>
/// <param name="Packets">The number of encrypted or decrypted packets.</param>
/// <param name="Bytes">The number of encrypted or decrypted bytes.</param>
/// <param name="Sequence">
/// The sequence number of the last encrypted packet. After number 4,294,967,295, the association cannot encrypt any more packets.
/// </param>
/// <param name="IntegrityFailures">
/// The number of packets that were rejected because their integrity check failed, for example with a wrong key.
/// </param>
/// <param name="Replayed">The number of packets that were rejected because they were too old or duplicates.</param>
internal sealed record SecurityAssociationStatus(
    SecurityAssociation Association,
    ulong Packets,
    ulong Bytes,
    uint Sequence,
    uint IntegrityFailures,
    uint Replayed
);

/// <summary>
/// A key for AES-GCM in ESP (RFC 4106), for encryption and authentication. Two keys are equal if their bytes are equal.
/// <see cref="ToString"/> does not contain the key.
/// </summary>
internal sealed class EspKey : IEquatable<EspKey>
{
    private const int SaltBytes = 4;
    private readonly byte[] _bytes;

    /// <summary>Creates a key.</summary>
    /// <param name="aes">The AES key: 16, 24 or 32 bytes.</param>
    /// <param name="salt">
    /// The first bytes of the nonce of each packet. Associations with the same AES key must have different salts. Otherwise AES-GCM
    /// protects none of them.
    /// </param>
    /// <exception cref="ArgumentException">The length of the AES key is invalid.</exception>
    public EspKey(ReadOnlySpan<byte> aes, uint salt)
    {
        _bytes = aes.Length is 16 or 24 or 32
            ? new byte[aes.Length + SaltBytes]
            : throw new ArgumentException($"an AES key must have 16, 24 or 32 bytes, but this key has {aes.Length}", nameof(aes));
        aes.CopyTo(_bytes);
        BinaryPrimitives.WriteUInt32BigEndian(_bytes.AsSpan(aes.Length), salt);
    }

    private EspKey(byte[] bytes) => _bytes = bytes;

    /// <summary>The AES key followed by the salt, in the format of the kernel.</summary>
    internal ReadOnlySpan<byte> Bytes => _bytes;

    public bool Equals(EspKey? other) => other is not null && CryptographicOperations.FixedTimeEquals(_bytes, other._bytes);

    public override bool Equals(object? obj) => Equals(obj as EspKey);

    public override int GetHashCode() => BinaryPrimitives.ReadInt32BigEndian(_bytes.AsSpan(_bytes.Length - SaltBytes));

    /// <summary>Returns the type of the key.</summary>
    /// <returns>For example AES-128. Does not contain the key.</returns>
    public override string ToString() => $"AES-{8 * (_bytes.Length - SaltBytes)}";

    /// <summary>Reads a key from the kernel. Returns null if all bytes are 0, because a locked-down kernel does not return keys.</summary>
    internal static EspKey? Read(ReadOnlySpan<byte> bytes) =>
        bytes.Length is 16 + SaltBytes or 24 + SaltBytes or 32 + SaltBytes && bytes.ContainsAnyExcept((byte)0)
            ? new EspKey(bytes.ToArray())
            : null;
}
