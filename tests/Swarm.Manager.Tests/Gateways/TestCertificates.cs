// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Manager.Tests.Gateways;

/// <summary>Creates certificates for host names.</summary>
internal static class TestCertificates
{
    /// <summary>Creates a PEM-encoded certificate and private key, valid for 90 days.</summary>
    public static string Create(string host, DateTimeOffset start, Action<byte[]>? damageKey = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509AuthorityKeyIdentifierExtension.CreateFromSubjectKeyIdentifier([1, 2, 3]));
        using X509Certificate2 certificate = request.CreateSelfSigned(start, start.AddDays(90));
        byte[] content = key.ExportPkcs8PrivateKey();
        damageKey?.Invoke(content);
        return $"{certificate.ExportCertificatePem()}\n{PemEncoding.WriteString("PRIVATE KEY", content)}\n";
    }
}
