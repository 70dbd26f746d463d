// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Swarm.EndToEnd.Tests;

/// <summary>Creates the files for an HTTPS server whose certificate is signed by an intermediate CA.</summary>
internal static class ServerCertificates
{
    private const string ServerUsage = "1.3.6.1.5.5.7.3.1";

    /// <summary>Writes <c>key.pem</c>, and <c>cert.pem</c> with the intermediate CA's certificate appended.</summary>
    /// <param name="directory">An existing directory.</param>
    /// <returns>The root certificate, which is not in the files. The caller disposes it.</returns>
    public static X509Certificate2 Write(string directory)
    {
        X509Certificate2 root = Create("CN=root", issuer: null, new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 intermediate = Create("CN=intermediate", root, new X509BasicConstraintsExtension(true, false, 0, true));
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        using X509Certificate2 server = Create(
            "CN=server",
            intermediate,
            names.Build(),
            new X509EnhancedKeyUsageExtension(new OidCollection { new Oid(ServerUsage) }, false)
        );
        using ECDsa key = server.GetECDsaPrivateKey()!;
        File.WriteAllText(Path.Combine(directory, "cert.pem"), $"{server.ExportCertificatePem()}\n{intermediate.ExportCertificatePem()}\n");
        File.WriteAllText(Path.Combine(directory, "key.pem"), key.ExportPkcs8PrivateKeyPem());
        return root;
    }

    private static X509Certificate2 Create(string name, X509Certificate2? issuer, params X509Extension[] extensions)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(name, key, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in extensions)
        {
            request.CertificateExtensions.Add(extension);
        }

        if (issuer is null)
        {
            return request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        }

        using X509Certificate2 issued = request.Create(issuer, issuer.NotBefore, issuer.NotAfter, RandomNumberGenerator.GetBytes(8));
        return issued.CopyWithPrivateKey(key);
    }
}
