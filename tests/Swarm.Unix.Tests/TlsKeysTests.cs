// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

/// <summary>Tests how keys are loaded, and the steps that Windows needs. These also work on other systems.</summary>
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
    [InlineData(false)]
    [InlineData(true)]
    public void LoadPem_OneBitOfTheKeyIsFlipped_IsRejectedUnlessTheKeyWorks(bool isRsa)
    {
        using X509Certificate2 intact = isRsa ? CreateWithRsa() : Create(year: 2020);
        using AsymmetricAlgorithm key = isRsa ? intact.GetRSAPrivateKey()! : intact.GetECDsaPrivateKey()!;
        byte[] content = key.ExportPkcs8PrivateKey();
        string certificate = intact.ExportCertificatePem();
        TlsKeys.LoadPem(certificate, key.ExportPkcs8PrivateKeyPem()).Dispose();

        // The check of an RSA key is slow. This step still reaches each of its numbers.
        for (int i = 0; i < content.Length; i += isRsa ? 100 : 1)
        {
            byte[] damaged = [.. content];
            damaged[i] ^= 2;
            X509Certificate2? loaded = null;

            Exception? error = Record.Exception(() =>
                loaded = TlsKeys.LoadPem(certificate, PemEncoding.WriteString("PRIVATE KEY", damaged))
            );

            using (loaded)
            {
                Assert.True(loaded is null ? error is CryptographicException : SignsFor(loaded, intact), $"byte {i}: {error}");
            }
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
