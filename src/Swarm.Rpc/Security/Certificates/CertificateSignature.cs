// SPDX-License-Identifier: Apache-2.0
using System.Formats.Asn1;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Rpc;

/// <summary>
/// Verifies a certificate's signature against its issuer's key (RFC 5280 §4.1.1), which .NET supports only as part of chain building.
/// </summary>
internal static class CertificateSignature
{
    private const int MinRsaBits = 2048;
    private const int MaxVerified = 32_768;

    private static readonly ConditionalWeakTable<X509Certificate2, ECDsa> CachedKeys = [];
    private static readonly ConditionalWeakTable<X509Certificate2, HashSet<(UInt128, UInt128)>> Verified = [];

    /// <summary>Caches a frequently used root's public key, because loading the key costs more than verifying a signature.</summary>
    public static void CacheKey(X509Certificate2 root)
    {
        Verified.TryAdd(root, []);
        try
        {
            if (root.GetECDsaPublicKey() is { } key)
            {
                CachedKeys.AddOrUpdate(root, key);
            }
        }
        catch (Exception e) when (e is CryptographicException or NotSupportedException)
        {
            // Verify will reject everything signed by this root, but other roots may still be valid.
        }
    }

    /// <summary>
    /// Verifies a signature. Successes are cached for roots passed to <see cref="CacheKey"/>, because all nodes reconnect after an election.
    /// </summary>
    public static bool Verify(X509Certificate2 child, X509Certificate2 issuer)
    {
        if (!Verified.TryGetValue(issuer, out HashSet<(UInt128, UInt128)>? known))
        {
            return VerifyNow(child, issuer);
        }

        byte[] hash = SHA256.HashData(child.RawDataMemory.Span);
        (UInt128, UInt128) id = (BitConverter.ToUInt128(hash, 0), BitConverter.ToUInt128(hash, 16));
        lock (known)
        {
            if (known.Contains(id))
            {
                return true;
            }
        }

        if (!VerifyNow(child, issuer))
        {
            return false;
        }

        lock (known)
        {
            if (known.Count == MaxVerified)
            {
                known.Clear();
            }

            known.Add(id);
        }

        return true;
    }

    private static bool VerifyNow(X509Certificate2 child, X509Certificate2 issuer)
    {
        try
        {
            var outer = new AsnReader(child.RawDataMemory, AsnEncodingRules.DER).ReadSequence();
            ReadOnlyMemory<byte> signed = outer.ReadEncodedValue();
            string algorithm = outer.ReadSequence().ReadObjectIdentifier();
            byte[] signature = outer.ReadBitString(out int unused);
            return unused == 0 && VerifyData(issuer, algorithm, signed.Span, signature);
        }
        catch (Exception e) when (e is AsnContentException or CryptographicException or NotSupportedException)
        {
            return false;
        }
    }

    private static bool VerifyData(X509Certificate2 issuer, string algorithm, ReadOnlySpan<byte> signed, byte[] signature) =>
        algorithm switch
        {
            "1.2.840.10045.4.3.2" => VerifyEcdsa(issuer, signed, signature, HashAlgorithmName.SHA256),
            "1.2.840.10045.4.3.3" => VerifyEcdsa(issuer, signed, signature, HashAlgorithmName.SHA384),
            "1.2.840.10045.4.3.4" => VerifyEcdsa(issuer, signed, signature, HashAlgorithmName.SHA512),
            "1.2.840.113549.1.1.11" => VerifyRsa(issuer, signed, signature, HashAlgorithmName.SHA256),
            "1.2.840.113549.1.1.12" => VerifyRsa(issuer, signed, signature, HashAlgorithmName.SHA384),
            "1.2.840.113549.1.1.13" => VerifyRsa(issuer, signed, signature, HashAlgorithmName.SHA512),

            // Reject algorithms that clusters don't use, such as SHA-1 and Ed25519.
            _ => false,
        };

    private static bool VerifyEcdsa(X509Certificate2 issuer, ReadOnlySpan<byte> signed, byte[] signature, HashAlgorithmName hash)
    {
        if (CachedKeys.TryGetValue(issuer, out ECDsa? kept))
        {
            lock (kept)
            {
                return kept.VerifyData(signed, signature, hash, DSASignatureFormat.Rfc3279DerSequence);
            }
        }

        using ECDsa? key = issuer.GetECDsaPublicKey();
        return key is not null && key.VerifyData(signed, signature, hash, DSASignatureFormat.Rfc3279DerSequence);
    }

    private static bool VerifyRsa(X509Certificate2 issuer, ReadOnlySpan<byte> signed, byte[] signature, HashAlgorithmName hash)
    {
        using RSA? key = issuer.GetRSAPublicKey();
        return key is not null && key.KeySize >= MinRsaBits && key.VerifyData(signed, signature, hash, RSASignaturePadding.Pkcs1);
    }
}
