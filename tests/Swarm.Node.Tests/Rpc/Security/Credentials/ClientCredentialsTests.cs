// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

public sealed class ClientCredentialsTests
{
    public static TheoryData<bool> Issuers => [true, false];

    [Theory]
    [MemberData(nameof(Issuers))]
    public void IssueClientCredentials_ContainTheClientAndItsPermissions(bool real)
    {
        CertificateIssuer issuer = Issuer(real);
        ClusterCa ca = ClusterCa.Create(issuer, TestTime.Now);
        ClientCredentials full = ca.IssueClientCredentials("alice", false, "cluster1", TimeSpan.FromDays(30), TestTime.Now);
        ClientCredentials reader = ca.IssueClientCredentials("bob", true, "cluster1", TimeSpan.FromDays(30), TestTime.Now);

        Assert.Equal(("alice", "cluster1", false), (full.ClientId, full.Organization, full.IsReadOnly));
        Assert.Equal((TestTime.Now - TimeSpan.FromHours(1), TestTime.Now + TimeSpan.FromDays(30)), (full.NotBefore, full.NotAfter));
        Assert.Equal(("bob", true), (reader.ClientId, reader.IsReadOnly));
        issuer.Verify(full.Pair.CertificatePem, ca.CertificatePem, TestTime.Now);
    }

    [Theory]
    [MemberData(nameof(Issuers))]
    public void Roles_AreNotExchangeable(bool real)
    {
        CertificateIssuer issuer = Issuer(real);
        ClusterCa ca = ClusterCa.Create(issuer, TestTime.Now);
        ClientCredentials client = ca.IssueClientCredentials("alice", false, "cluster1", TimeSpan.FromDays(1), TestTime.Now);
        NodeCredentials node = ca.IssueCredentials("node1", NodeRole.Manager, "cluster1", TimeSpan.FromDays(1), TestTime.Now);

        Assert.Throws<SwarmException>(() => NodeCredentials.Create(issuer, client.Pair, ca.CertificatePem));
        var e = Assert.Throws<SwarmException>(() => ClientCredentials.Create(issuer, node.Pair, ca.CertificatePem));
        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        MessageAssert.Mentions(e.Message, "not a client certificate");
    }

    [Theory]
    [MemberData(nameof(Issuers))]
    public void Create_KeyOfAnotherCertificate_IsRejected(bool real)
    {
        CertificateIssuer issuer = Issuer(real);
        ClusterCa ca = ClusterCa.Create(issuer, TestTime.Now);
        ClientCredentials client = ca.IssueClientCredentials("alice", false, "cluster1", TimeSpan.FromDays(1), TestTime.Now);
        var mixed = new CertificateKeyPair(client.Pair.CertificatePem, issuer.CreateRequest().KeyPem);

        var e = Assert.Throws<SwarmException>(() => ClientCredentials.Create(issuer, mixed, ca.CertificatePem));
        MessageAssert.Mentions(e.Message, "private key", "does not match");
    }

    [Fact]
    public void ClientCertificate_CannotBeUsedByAServer()
    {
        ClusterCa ca = ClusterCa.Create(CertificateIssuer.Default, TestTime.Now);
        ClientCredentials client = ca.IssueClientCredentials("swarm-manager", false, "cluster1", TimeSpan.FromDays(1), TestTime.Now);
        using X509Certificate2 certificate = PemCertificates.Read(client.Pair.CertificatePem)[0];
        using X509Certificate2 root = PemCertificates.Read(ca.CertificatePem)[0];

        Assert.Equal(
            ["1.3.6.1.5.5.7.3.2"],
            certificate
                .Extensions.OfType<X509EnhancedKeyUsageExtension>()
                .Single()
                .EnhancedKeyUsages.Cast<Oid>()
                .Select(static o => o.Value)
        );
        Assert.False(CertificatePathValidator.HasName(certificate, "swarm-manager"));
        Assert.Null(CertificatePathValidator.FindProblem(certificate, [], [root], CertificatePurpose.Client, TestTime.Now));
        MessageAssert.Mentions(
            CertificatePathValidator.FindProblem(certificate, [], [root], CertificatePurpose.Server, TestTime.Now),
            "cannot be used as a server"
        );
    }

    [Fact]
    public void ToString_DoesNotContainTheKey()
    {
        ClusterCa ca = ClusterCa.Create(CertificateIssuer.Default, TestTime.Now);
        ClientCredentials client = ca.IssueClientCredentials("alice", true, "cluster1", TimeSpan.FromDays(1), TestTime.Now);

        Assert.StartsWith("swarm-client-read-only alice of cluster cluster1, valid until ", client.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("PRIVATE", client.ToString(), StringComparison.Ordinal);
    }

    private static CertificateIssuer Issuer(bool real) =>
        real ? CertificateIssuer.Default : new SimulatedCertificateIssuer(new SeededRandom(1));
}
