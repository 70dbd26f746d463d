// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Core;

namespace Swarm.Security;

/// <content>Certificates of authorities, for changes of the root certificate.</content>
public sealed partial class OperatingSystemCertificateIssuer
{
    private const string AuthorityKeyIdentifier = "2.5.29.35";

    /// <inheritdoc/>
    public CertificateAuthorityInfo ReadAuthority(ByteString authorityPem)
    {
        using X509Certificate2 authority = OpenAuthority(authorityPem);
        return new CertificateAuthorityInfo(
            ByteString.CopyFrom(authority.SubjectName.RawData),
            ByteString.CopyFrom(authority.PublicKey.ExportSubjectPublicKeyInfo()),
            authority.NotAfter.ToUniversalTime());
    }

    /// <inheritdoc/>
    public ByteString CrossSign(CertificateKeyPair root, ByteString authorityPem)
    {
        ArgumentNullException.ThrowIfNull(root);
        using X509Certificate2 authority = OpenAuthority(authorityPem);
        using X509Certificate2 issuer = PemCertificates.Read(root.CertificatePem, "root certificate")[0];
        using AsymmetricAlgorithm signer = OpenKey(root.KeyPem);
        var request = new CertificateRequest(authority.SubjectName, authority.PublicKey, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in authority.Extensions.Where(static e => e.Oid?.Value != AuthorityKeyIdentifier))
        {
            request.CertificateExtensions.Add(extension);
        }

        using X509Certificate2 cross = request.Create(
            issuer.SubjectName,
            Generator(signer),
            authority.NotBefore.ToUniversalTime(),
            authority.NotAfter.ToUniversalTime(),
            NewSerial());
        return CertificateSignature.Verify(cross, issuer)
            ? ToPem(cross.ExportCertificatePem())
            : throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the root key does not belong to the root certificate");
    }

    /// <inheritdoc/>
    public ByteString CreateAuthorityRequest(CertificateKeyPair authority)
    {
        ArgumentNullException.ThrowIfNull(authority);
        using X509Certificate2 certificate = OpenAuthority(authority.CertificatePem);
        using AsymmetricAlgorithm key = OpenKey(authority.KeyPem);
        CertificateRequest request = key is RSA rsa
            ? new CertificateRequest(certificate.SubjectName, rsa, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1)
            : new CertificateRequest(certificate.SubjectName, (ECDsa)key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        return ToPem(request.CreateSigningRequestPem());
    }

    private static X509Certificate2 OpenAuthority(ByteString pem)
    {
        IReadOnlyList<X509Certificate2> certificates = PemCertificates.Read(pem, "certificate of the authority");
        if (certificates.Count == 1
            && certificates[0].Extensions.OfType<X509BasicConstraintsExtension>().FirstOrDefault() is { CertificateAuthority: true })
        {
            return certificates[0];
        }

        foreach (X509Certificate2 certificate in certificates)
        {
            certificate.Dispose();
        }

        throw new SwarmException(
            SwarmErrorCode.InvalidArgument, "this must be exactly one certificate, and it must be allowed to sign other certificates");
    }
}
