// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

/// <summary>Tests the steps that Windows needs. They also work on other systems.</summary>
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

    private static X509Certificate2 Create(int year)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var start = new DateTimeOffset(year, 1, 1, 0, 0, 0, TimeSpan.Zero);
        return new CertificateRequest("CN=node", key, HashAlgorithmName.SHA256).CreateSelfSigned(start, start.AddYears(1));
    }
}
