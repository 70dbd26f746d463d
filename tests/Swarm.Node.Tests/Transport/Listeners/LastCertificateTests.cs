// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests nodes that were offline until their certificate expired or the cluster rotated its root.</summary>
public sealed class LastCertificateTests
{
    private const string RenewalMethod = "/docker.swarmkit.v1.NodeCA/IssueNodeCertificate";
    private const string WorkerMethod = "/docker.swarmkit.v1.Dispatcher/Heartbeat";
    private readonly TlsCluster _cluster = new();

    [Fact]
    public async Task ExpiredCertificate_CanOnlyBeRenewed()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        NodeCredentials node = _cluster.Issue("w1", NodeRole.Worker);
        clock.Advance(TimeSpan.FromDays(2));
        await using RpcServer server = await _cluster.ServeAsync(o =>
        {
            o.Time = clock;
            o.IsLatestCertificate = Accept(node);
        });
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(new NodeCredentialsSource(node)));

        Assert.StartsWith("Worker|w1|", await TlsCluster.CallAsync(connection, RenewalMethod), StringComparison.Ordinal);
        var rejected = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, WorkerMethod));
        Assert.Contains("expired", rejected.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public async Task CertificateOfAFormerRoot_IsAcceptedOnlyIfItIsTheLastOne()
    {
        ClusterCa former = _cluster.Rogue();
        NodeCredentials known = _cluster.Foreign(former, "w1", NodeRole.Worker);
        NodeCredentials forged = _cluster.Foreign(former, "w1", NodeRole.Worker);
        await using RpcServer server = await _cluster.ServeAsync(o => o.IsLatestCertificate = Accept(known));

        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(new NodeCredentialsSource(known)));
        Assert.StartsWith("Worker|w1|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);

        await using IRpcConnection other = TlsCluster.Connect(server, RpcTrust.Mutual(new NodeCredentialsSource(forged)));
        var rejected = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(other, WorkerMethod));
        Assert.True(
            RpcErrors.ToSwarmException(rejected).Code is SwarmErrorCode.PermissionDenied or SwarmErrorCode.Unauthenticated,
            rejected.ToString()
        );
    }

    private static Func<string, ByteString, bool> Accept(NodeCredentials node) =>
        (id, certificate) =>
            id == node.NodeId && PemCertificates.Normalize(certificate).Equals(PemCertificates.Normalize(node.Pair.CertificatePem));
}
