// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

/// <summary>Tests certificates during root CA rotation, with both real and simulated cryptography.</summary>
public sealed class CrossCertificateTests
{
    public static TheoryData<bool> IsSimulated => [false, true];

    [Theory]
    [MemberData(nameof(IsSimulated))]
    public void NewCertificate_IsAcceptedByNodesWithAnyFormerRoot(bool isSimulated)
    {
        CertificateIssuer issuer = CreateIssuer(isSimulated);
        CertificateKeyPair first = issuer.CreateRoot(TestTime.Now);
        CertificateKeyPair second = issuer.CreateRoot(TestTime.Now);
        CertificateKeyPair third = issuer.CreateRoot(TestTime.Now);
        ByteString crosses = Join(issuer.CrossSign(second, third.CertificatePem), issuer.CrossSign(first, second.CertificatePem));
        var ca = new ClusterCa(issuer, third, second.CertificatePem, crosses);

        NodeCredentials node = ca.IssueCredentials("n", NodeRole.Manager, "c", TimeSpan.FromDays(1), TestTime.Now);

        Assert.All([first, second, third], root => issuer.Verify(node.Pair.CertificatePem, root.CertificatePem, TestTime.Now));
        Assert.Throws<SwarmException>(() =>
            issuer.Verify(node.Pair.CertificatePem, issuer.CreateRoot(TestTime.Now).CertificatePem, TestTime.Now)
        );
        Assert.Equal(second.CertificatePem, node.RootPem);
        Assert.Equal(issuer.ReadCaCertificate(third.CertificatePem).PublicKey, node.TlsInfo.CertIssuerPublicKey);
        Assert.True(ca.CreateToken().Matches(second.CertificatePem));
    }

    // An existing root may have its name encoded as UTF8String.
    [Fact]
    public void NewRoot_FormerRootHasANameInUtf8_NodesOfTheClusterAcceptIt()
    {
        CertificateIssuer issuer = CertificateIssuer.Default;
        CertificateKeyPair former = CreateRootWithUtf8Name();
        CertificateKeyPair root = issuer.CreateRoot(TestTime.Now);
        Assert.NotEqual(issuer.ReadCaCertificate(former.CertificatePem).Subject, issuer.ReadCaCertificate(root.CertificatePem).Subject);

        ByteString before = Issue(new ClusterCa(issuer, former));
        ByteString after = Issue(new ClusterCa(issuer, root, former.CertificatePem, issuer.CrossSign(former, root.CertificatePem)));

        issuer.Verify(before, former.CertificatePem, TestTime.Now);
        issuer.Verify(after, former.CertificatePem, TestTime.Now);
        issuer.Verify(after, root.CertificatePem, TestTime.Now);

        static ByteString Issue(ClusterCa ca) =>
            ca.IssueCredentials("n", NodeRole.Manager, "c", TimeSpan.FromDays(1), TestTime.Now).Pair.CertificatePem;
    }

    [Theory]
    [MemberData(nameof(IsSimulated))]
    public void CrossSign_WithAnotherKey_IsRejected(bool isSimulated)
    {
        CertificateIssuer issuer = CreateIssuer(isSimulated);
        CertificateKeyPair root = issuer.CreateRoot(TestTime.Now);
        CertificateKeyPair other = issuer.CreateRoot(TestTime.Now);

        SwarmException error = Assert.Throws<SwarmException>(() =>
            issuer.CrossSign(new CertificateKeyPair(root.CertificatePem, other.KeyPem), other.CertificatePem)
        );

        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
    }

    [Theory]
    [MemberData(nameof(IsSimulated))]
    public void ReadCaCertificate_CertificateOfANode_IsRejected(bool isSimulated)
    {
        CertificateIssuer issuer = CreateIssuer(isSimulated);
        NodeCredentials node = ClusterCa
            .Create(issuer, TestTime.Now)
            .IssueCredentials("n", NodeRole.Worker, "c", TimeSpan.FromDays(1), TestTime.Now);

        Assert.Equal(
            SwarmErrorCode.InvalidArgument,
            Assert.Throws<SwarmException>(() => issuer.ReadCaCertificate(node.Pair.CertificatePem)).Code
        );
    }

    [Fact]
    public void Normalize_DifferentSpacesAndLineEnds_GivesTheSameText()
    {
        ByteString pem = CertificateIssuer.Default.CreateRoot(TestTime.Now).CertificatePem;
        var other = ByteString.CopyFromUtf8("\r\n  " + pem.ToStringUtf8().Replace("\n", "  \r\n\r\n", StringComparison.Ordinal));

        Assert.Equal(pem, PemCertificates.Normalize(other));
        Assert.Equal(pem, PemCertificates.Take(Join(other, other), 1));
        Assert.Equal(ByteString.Empty, PemCertificates.Normalize(ByteString.CopyFromUtf8(" \n")));
    }

    private static CertificateIssuer CreateIssuer(bool isSimulated) =>
        isSimulated ? new SimulatedCertificateIssuer(new SeededRandom(1)) : CertificateIssuer.Default;

    private static CertificateKeyPair CreateRootWithUtf8Name()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var name = new X500DistinguishedNameBuilder();
        name.AddCommonName(SwarmRoleNames.CertificateAuthority);
        var request = new CertificateRequest(name.Build(), key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        using X509Certificate2 root = request.CreateSelfSigned(TestTime.Now.AddDays(-1), TestTime.Now.AddYears(20));
        return new CertificateKeyPair(
            ByteString.CopyFromUtf8(root.ExportCertificatePem() + "\n"),
            ByteString.CopyFromUtf8(key.ExportPkcs8PrivateKeyPem())
        );
    }

    private static ByteString Join(ByteString first, ByteString second) => ByteString.CopyFrom([.. first.Span, .. second.Span]);
}
