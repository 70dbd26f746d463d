// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Tests;

/// <summary>A certificate authority for TLS tests. All certificates expire one day after the CA is created.</summary>
internal sealed class TestCertificateAuthority : IDisposable
{
    /// <summary>The extended key usage OID for server authentication.</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>The extended key usage OID for client authentication.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    public TestCertificateAuthority(string name = "authority")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        Certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    /// <summary>The CA certificate, including its private key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>Issues a certificate with a new private key.</summary>
    /// <param name="name">The common name, also used as the DNS or IP subject alternative name.</param>
    /// <param name="usage">The extended key usage OID, or null to allow both server and client authentication.</param>
    /// <param name="unit">The organizational unit, if any.</param>
    public X509Certificate2 Issue(string name, string? usage = null, string? unit = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(unit is null ? $"CN={name}" : $"CN={name}, OU={unit}", key, HashAlgorithmName.SHA256);
        var names = new SubjectAlternativeNameBuilder();
        if (IPAddress.TryParse(name, out IPAddress? address))
        {
            names.AddIpAddress(address);
        }
        else
        {
            names.AddDnsName(name);
        }

        request.CertificateExtensions.Add(names.Build());
        if (usage is not null)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension(new OidCollection { new Oid(usage) }, false));
        }

        byte[] serial = RandomNumberGenerator.GetBytes(8);
        using X509Certificate2 issued = request.Create(Certificate, Certificate.NotBefore, Certificate.NotAfter, serial);
        return issued.CopyWithPrivateKey(key);
    }

    public void Dispose() => Certificate.Dispose();

    /// <summary>Flips the last signature bit of the first certificate in a PEM string. The result still parses.</summary>
    public static string CorruptSignature(string pem)
    {
        byte[] content = Convert.FromBase64String(pem[PemEncoding.Find(pem).Base64Data]);
        content[^1] ^= 1;
        return PemEncoding.WriteString("CERTIFICATE", content) + "\n";
    }
}
