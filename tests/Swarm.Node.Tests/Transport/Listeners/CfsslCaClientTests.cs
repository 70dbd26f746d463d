// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests requests to a real server that implements the CFSSL API.</summary>
public sealed class CfsslCaClientTests
{
    private static readonly CertificateIssuer Issuer = CertificateIssuer.Default;
    private readonly CertificateKeyPair _root = Issuer.CreateRoot(DateTimeOffset.UtcNow);
    private readonly TlsCluster _cluster = new();

    [Fact]
    public async Task Sign_RequestOfAManager_ReturnsTheCertificateOfTheNode()
    {
        await using ExternalCaServer server = await ExternalCaServer.StartAsync(_root);
        CertificateKeyPair request = Issuer.CreateRequest();

        ByteString certificate = await Authority(NodeRole.Manager)
            .SignAsync(
                server.Address,
                _root.CertificatePem,
                ExternalCertificateRequest.ForNode(request.CertificatePem, "n1", NodeRole.Manager, "c1"),
                TestContext.Current.CancellationToken
            );

        Issuer.Verify(certificate, _root.CertificatePem, DateTimeOffset.UtcNow);
        var node = NodeCredentials.Create(Issuer, new CertificateKeyPair(certificate, request.KeyPem), _root.CertificatePem);
        Assert.Equal(("n1", NodeRole.Manager, "c1"), (node.NodeId, node.Role, node.Organization));
    }

    [Fact]
    public async Task Sign_NewRoot_ReturnsACrossCertificate()
    {
        await using ExternalCaServer server = await ExternalCaServer.StartAsync(_root);
        CertificateKeyPair next = Issuer.CreateRoot(DateTimeOffset.UtcNow);
        NodeCredentials node = new ClusterCa(Issuer, next).IssueCredentials(
            "n1",
            NodeRole.Worker,
            "c1",
            TimeSpan.FromDays(1),
            DateTimeOffset.UtcNow
        );

        ByteString cross = await Authority(NodeRole.Manager)
            .SignAsync(
                server.Address,
                _root.CertificatePem,
                new ExternalCertificateRequest(Issuer.CreateCaRequest(next), null, [], IsCa: true),
                TestContext.Current.CancellationToken
            );

        Issuer.Verify(ByteString.CopyFrom([.. node.Pair.CertificatePem, .. cross]), _root.CertificatePem, DateTimeOffset.UtcNow);
    }

    [Fact]
    public async Task Sign_RequestOfAWorker_IsRejectedWithTheReason()
    {
        await using ExternalCaServer server = await ExternalCaServer.StartAsync(_root);

        SwarmException error = await FailAsync(server.Address, NodeRole.Worker);

        Assert.Equal(SwarmErrorCode.InvalidArgument, error.Code);
        Assert.EndsWith("rejected the certificate request: the caller is not a manager", error.Message, StringComparison.Ordinal);
        Assert.Empty(server.Signed);
    }

    [Fact]
    public async Task Check_ServerOfAnotherRoot_IsNotTrusted()
    {
        await using ExternalCaServer server = await ExternalCaServer.StartAsync(Issuer.CreateRoot(DateTimeOffset.UtcNow));

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            Authority(NodeRole.Manager).CheckAsync(server.Address, _root.CertificatePem, TestContext.Current.CancellationToken)
        );

        Assert.Contains("cannot trust the external CA", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Sign_ServerIsOff_CanBeTriedAgain()
    {
        ExternalCaServer server = await ExternalCaServer.StartAsync(_root);
        Uri address = server.Address;
        await Authority(NodeRole.Manager).CheckAsync(address, _root.CertificatePem, TestContext.Current.CancellationToken);
        await server.DisposeAsync();

        Assert.Equal(SwarmErrorCode.Unavailable, (await FailAsync(address, NodeRole.Manager)).Code);
    }

    private Task<SwarmException> FailAsync(Uri address, NodeRole caller) =>
        Assert.ThrowsAsync<SwarmException>(() =>
            Authority(caller)
                .SignAsync(
                    address,
                    _root.CertificatePem,
                    ExternalCertificateRequest.ForNode(Issuer.CreateRequest().CertificatePem, "n1", NodeRole.Worker, "c1"),
                    TestContext.Current.CancellationToken
                )
        );

    private CfsslCaClient Authority(NodeRole role)
    {
        NodeCredentials own = _cluster.Issue("caller", role);
        return new CfsslCaClient(() => own);
    }
}
