// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Ca;

public sealed class ExternalSignerTests
{
    private const string First = "https://first:8888/api/v1/cfssl/sign";
    private const string Second = "https://second:8888/api/v1/cfssl/sign";
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly SimulatedCertificateIssuer _issuer = new(new SeededRandom(1));
    private readonly CertificateKeyPair _root;

    public ExternalSignerTests() => _root = _issuer.CreateRoot(Now);

    [Fact]
    public async Task SignAsync_RequestedSubject_ReturnsTheCertificate()
    {
        ByteString certificate = await SignAsync(_ => ("n1", NodeRole.Worker, "c1"));

        Assert.Equal(new CertificateSubject("c1", "swarm-worker", "n1"), _issuer.ReadSubject(certificate).Subject);
    }

    [Theory]
    [InlineData("n1", NodeRole.Manager, "c1")]
    [InlineData("n2", NodeRole.Worker, "c1")]
    [InlineData("n1", NodeRole.Worker, "c2")]
    public async Task SignAsync_OtherSubject_IsRejected(string node, NodeRole role, string cluster)
    {
        SwarmException rejected = await Assert.ThrowsAsync<SwarmException>(() => SignAsync(_ => (node, role, cluster)));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, rejected.Code);
        MessageAssert.Mentions(rejected.Message, $"{Second}", "different subject", "external CA");
    }

    [Fact]
    public async Task SignAsync_FirstCaIssuesAnotherSubject_UsesTheSecond()
    {
        ByteString certificate = await SignAsync(static address =>
            ("n1", address.Host == "first" ? NodeRole.Manager : NodeRole.Worker, "c1")
        );

        Assert.Equal("swarm-worker", _issuer.ReadSubject(certificate).Subject.OrganizationalUnit);
    }

    [Fact]
    public async Task CrossSignAsync_OtherSubject_IsRejected()
    {
        CertificateIssuer issuer = CertificateIssuer.Default;
        CertificateKeyPair current = issuer.CreateRoot(DateTimeOffset.UtcNow),
            next = issuer.CreateRoot(DateTimeOffset.UtcNow);
        using var other = new TestCertificateAuthority("other");
        var otherPem = ByteString.CopyFromUtf8(other.Certificate.ExportCertificatePem());

        ByteString cross = await CrossSignAsync(next.CertificatePem);
        SwarmException rejected = await Assert.ThrowsAsync<SwarmException>(() => CrossSignAsync(otherPem));

        Assert.Equal(issuer.ReadCaCertificate(next.CertificatePem).PublicKey, issuer.ReadCaCertificate(cross).PublicKey);
        MessageAssert.Mentions(rejected.Message, $"{First}", "root certificate", "different subject");

        Task<ByteString> CrossSignAsync(ByteString signed) =>
            new ExternalSigner(new Authority((_, _) => issuer.CrossSign(current, signed)), issuer).CrossSignAsync(
                [new Uri(First)],
                current.CertificatePem,
                next,
                TestContext.Current.CancellationToken
            );
    }

    // Requests a certificate for worker n1 in cluster c1. The CAs issue it with the given subject.
    private Task<ByteString> SignAsync(Func<Uri, (string NodeId, NodeRole Role, string Cluster)> issued)
    {
        var cluster = new Cluster
        {
            Id = "c1",
            Spec = new ClusterSpec
            {
                CaConfig = new CAConfig
                {
                    ExternalCas =
                    {
                        new ExternalCA { Url = First },
                        new ExternalCA { Url = Second },
                    },
                },
            },
            RootCa = new RootCA { CaCert = _root.CertificatePem },
        };
        var authority = new Authority(
            (address, request) =>
            {
                (string node, NodeRole role, string organization) = issued(address);
                var subject = new CertificateSubject(organization, SwarmRoleNames.OrganizationalUnit(role), node);
                return _issuer.Issue(_root, request.RequestPem, subject, Now, Now.AddDays(1));
            }
        );
        return new ExternalSigner(authority, _issuer).SignAsync(
            cluster,
            ByteString.Empty,
            ExternalCertificateRequest.ForNode(_issuer.CreateRequest().CertificatePem, "n1", NodeRole.Worker, "c1"),
            Now,
            TestContext.Current.CancellationToken
        );
    }

    private sealed class Authority(Func<Uri, ExternalCertificateRequest, ByteString> sign) : IExternalCaClient
    {
        public Task CheckAsync(Uri address, ByteString rootPem, CancellationToken cancellationToken) => Task.CompletedTask;

        public Task<ByteString> SignAsync(
            Uri address,
            ByteString rootPem,
            ExternalCertificateRequest request,
            CancellationToken cancellationToken
        ) => Task.FromResult(sign(address, request));
    }
}
