// SPDX-License-Identifier: Apache-2.0
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Unix.Tests;

/// <summary>Tests key loading, including the steps that Windows needs, which also work on other platforms.</summary>
public sealed class TlsKeysTests
{
    [Fact]
    public void Store_SameCertificateTwice_HasOneKeyUntilItExpires()
    {
        X509Certificate2 first = Create(year: 2020);
        X509Certificate2 stored = TlsKeys.Store(first, TlsKeys.Import);
        byte[] signature = stored.GetECDsaPrivateKey()!.SignData([1], HashAlgorithmName.SHA256);

        Assert.True(first.GetECDsaPublicKey()!.VerifyData(new byte[] { 1 }, signature, HashAlgorithmName.SHA256));
        Assert.Same(stored, TlsKeys.Store(new X509Certificate2(first), TlsKeys.Import));
        TlsKeys.Store(Create(year: 2022), TlsKeys.Import);
        Assert.NotSame(stored, TlsKeys.Store(first, TlsKeys.Import));
    }

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void Load_OneBitOfTheKeyIsFlipped_IsRejectedUnlessTheKeyWorks(bool isRsa, bool isPkcs12)
    {
        using X509Certificate2 intact = isRsa ? CreateWithRsa() : Create(year: 2020);
        using AsymmetricAlgorithm key = isRsa ? intact.GetRSAPrivateKey()! : intact.GetECDsaPrivateKey()!;
        byte[] content = key.ExportPkcs8PrivateKey();
        using (X509Certificate2 loaded = Load(content))
        {
            Assert.True(SignsFor(loaded, intact));
        }

        // Validating an RSA key is slow. This stride still hits each of its numbers.
        for (int i = 0; i < content.Length; i += isRsa ? 100 : 1)
        {
            byte[] damaged = [.. content];
            damaged[i] ^= 2;
            X509Certificate2? loaded = null;

            Exception? error = Record.Exception(() => loaded = Load(damaged));

            using (loaded)
            {
                Assert.True(loaded is null ? error is CryptographicException : SignsFor(loaded, intact), $"byte {i}: {error}");
            }
        }

        X509Certificate2 Load(byte[] pkcs8) =>
            isPkcs12
                ? TlsKeys.LoadPkcs12(CreatePkcs12(intact.RawData, pkcs8), password: null)
                : TlsKeys.LoadPem(intact.ExportCertificatePem(), PemEncoding.WriteString("PRIVATE KEY", pkcs8));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Load_UnknownCurve_ThrowsTheDocumentedException(bool isPkcs12)
    {
        using X509Certificate2 intact = Create(year: 2020);
        using ECDsa key = intact.GetECDsaPrivateKey()!;
        byte[] certificate = ChangeCurve(intact.RawData);
        byte[] pkcs8 = ChangeCurve(key.ExportPkcs8PrivateKey());

        Assert.ThrowsAny<CryptographicException>(() =>
            isPkcs12
                ? TlsKeys.LoadPkcs12(CreatePkcs12(certificate, pkcs8), password: null)
                : TlsKeys.LoadPem(PemEncoding.WriteString("CERTIFICATE", certificate), PemEncoding.WriteString("PRIVATE KEY", pkcs8))
        );

        static byte[] ChangeCurve(byte[] encoded)
        {
            byte[] oidOfP256 = [0x2A, 0x86, 0x48, 0xCE, 0x3D, 3, 1, 7];
            encoded[encoded.AsSpan().IndexOf(oidOfP256) + oidOfP256.Length - 1] = 99;
            return encoded;
        }
    }

    // RFC 7292 without a password, so there is no checksum to detect the corruption.
    private static byte[] CreatePkcs12(byte[] certificate, byte[] pkcs8)
    {
        const string Data = "1.2.840.113549.1.7.1";
        byte[] localKeyId = Set(Sequence(Oid("1.2.840.113549.1.9.21"), Set(Octets([1]))));
        byte[] keyBag = Typed("1.2.840.113549.1.12.10.1.1", pkcs8, localKeyId);
        byte[] certificateBag = Typed("1.2.840.113549.1.12.10.1.3", Typed("1.2.840.113549.1.9.22.1", Octets(certificate)), localKeyId);
        byte[] safe = Sequence(Typed(Data, Octets(Sequence(keyBag, certificateBag))));
        byte[] version = [2, 1, 3];
        return Sequence(version, Typed(Data, Octets(safe)));

        static byte[] Typed(string oid, byte[] value, byte[]? attributes = null) =>
            Sequence(Oid(oid), Tagged(0xA0, value), attributes ?? []);

        static byte[] Set(byte[] value) => Tagged(0x31, value);

        static byte[] Oid(string oid)
        {
            var writer = new AsnWriter(AsnEncodingRules.DER);
            writer.WriteObjectIdentifier(oid);
            return writer.Encode();
        }

        static byte[] Sequence(params byte[][] parts) => Tagged(0x30, [.. parts.SelectMany(static part => part)]);

        static byte[] Tagged(byte tag, byte[] value) => [tag, .. Octets(value)[1..]];

        static byte[] Octets(byte[] value)
        {
            var writer = new AsnWriter(AsnEncodingRules.DER);
            writer.WriteOctetString(value);
            return writer.Encode();
        }
    }

    private static bool SignsFor(X509Certificate2 signer, X509Certificate2 certificate)
    {
        byte[] data = [7];
        HashAlgorithmName hash = HashAlgorithmName.SHA256;
        RSASignaturePadding padding = RSASignaturePadding.Pss;
        return signer.GetRSAPrivateKey() is { } rsa
            ? certificate.GetRSAPublicKey()!.VerifyData(data, rsa.SignData(data, hash, padding), hash, padding)
            : certificate.GetECDsaPublicKey()!.VerifyData(data, signer.GetECDsaPrivateKey()!.SignData(data, hash), hash);
    }

    private static X509Certificate2 CreateWithRsa()
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        return request.CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(1));
    }

    private static X509Certificate2 Create(int year)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var start = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero);
        return new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256).CreateSelfSigned(start, start.AddYears(1));
    }
}
