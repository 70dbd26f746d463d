// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

/// <summary>
/// Tests nodes during root CA rotation. Managers send the node certificate followed by the new root, cross-signed by the old one. The nodes
/// trust only the old root.
/// </summary>
public class RootRotationTests
{
    private static readonly CertificateIssuer Issuer = CertificateIssuer.Default;
    private readonly ClusterCa _old = ClusterCa.Create(Issuer, TestTime.Now);
    private readonly ClusterCa _new = ClusterCa.Create(Issuer, TestTime.Now);

    [Fact]
    public void TlsInfo_DuringARootRotation_NamesTheNewIssuerAndTheOldRoot()
    {
        NodeCredentials credentials = Rotated();

        Issuer.Verify(credentials.Pair.CertificatePem, _old.CertificatePem, TestTime.Now);
        Assert.Equal(PublicKeyOf(_new), credentials.TlsInfo.CertIssuerPublicKey);
        Assert.Equal(GetSubject(_new), credentials.TlsInfo.CertIssuerSubject);
        Assert.Equal(_old.CertificatePem, credentials.TlsInfo.TrustRoot);
    }

    [Fact]
    public void TlsInfo_AfterTheRootRotation_NamesTheNewIssuerAndTheNewRoot()
    {
        NodeCredentials credentials = Rotated().WithRoot(Issuer, _new.CertificatePem);

        Issuer.Verify(credentials.Pair.CertificatePem, _new.CertificatePem, TestTime.Now);
        Assert.Equal(PublicKeyOf(_new), credentials.TlsInfo.CertIssuerPublicKey);
        Assert.Equal(_new.CertificatePem, credentials.TlsInfo.TrustRoot);
    }

    [Fact]
    public void TlsInfo_AnotherCertificateFollows_IsNotTheIssuer()
    {
        NodeCredentials plain = _old.IssueCredentials("node1", NodeRole.Worker, "cluster1", TimeSpan.FromDays(1), TestTime.Now);
        var chain = ByteString.CopyFrom([.. plain.Pair.CertificatePem, .. CrossCertificate()]);

        var credentials = NodeCredentials.Create(Issuer, new CertificateKeyPair(chain, plain.Pair.KeyPem), _old.CertificatePem);

        Assert.Equal(PublicKeyOf(_old), credentials.TlsInfo.CertIssuerPublicKey);
    }

    private NodeCredentials Rotated()
    {
        NodeCredentials plain = _new.IssueCredentials("node1", NodeRole.Worker, "cluster1", TimeSpan.FromDays(1), TestTime.Now);
        var chain = ByteString.CopyFrom([.. plain.Pair.CertificatePem, .. CrossCertificate()]);
        return NodeCredentials.Create(Issuer, new CertificateKeyPair(chain, plain.Pair.KeyPem), _old.CertificatePem);
    }

    private ByteString CrossCertificate()
    {
        using X509Certificate2 issuer = PemCertificates.Read(_old.CertificatePem)[0];
        using X509Certificate2 subject = PemCertificates.Read(_new.CertificatePem)[0];
        using var key = ECDsa.Create();
        key.ImportFromPem(_old.KeyPem.ToStringUtf8());
        var request = new CertificateRequest(subject.SubjectName, subject.PublicKey, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 cross = request.Create(
            issuer.SubjectName,
            X509SignatureGenerator.CreateForECDsa(key),
            TestTime.Now.AddHours(-1),
            TestTime.Now.AddDays(1),
            [7]
        );
        return ByteString.CopyFromUtf8(cross.ExportCertificatePem() + "\n");
    }

    private static ByteString PublicKeyOf(ClusterCa ca)
    {
        using X509Certificate2 root = PemCertificates.Read(ca.CertificatePem)[0];
        return ByteString.CopyFrom(root.PublicKey.ExportSubjectPublicKeyInfo());
    }

    private static ByteString GetSubject(ClusterCa ca)
    {
        using X509Certificate2 root = PemCertificates.Read(ca.CertificatePem)[0];
        return ByteString.CopyFrom(root.SubjectName.RawData);
    }
}
