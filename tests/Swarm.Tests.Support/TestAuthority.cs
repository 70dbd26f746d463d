// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.Tests;

/// <summary>A certificate authority for programs that a test connects with TLS. All certificates are valid for one more day.</summary>
internal sealed class TestAuthority : IDisposable
{
    /// <summary>Allows a certificate only for servers.</summary>
    public const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>Allows a certificate only for clients.</summary>
    public const string ClientUsage = "1.3.6.1.5.5.7.3.2";

    public TestAuthority(string name = "authority")
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        Certificate = request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
    }

    /// <summary>The certificate of the authority, with its key.</summary>
    public X509Certificate2 Certificate { get; }

    /// <summary>Creates a key and its certificate.</summary>
    /// <param name="name">The common name. It is also the DNS name or the IP address of a server.</param>
    /// <param name="usage">The only allowed use. Null: the certificate is for servers and clients.</param>
    public X509Certificate2 Issue(string name, string? usage = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256);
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

    /// <summary>Changes the last bit of the first certificate in a PEM text. The result can still be read.</summary>
    public static string DamageSignature(string pem)
    {
        byte[] content = Convert.FromBase64String(pem[PemEncoding.Find(pem).Base64Data]);
        content[^1] ^= 1;
        return PemEncoding.WriteString("CERTIFICATE", content) + "\n";
    }
}
