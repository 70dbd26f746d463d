// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Claims;

/// <summary>Tests how a node reports problems with its leases.</summary>
public sealed class ClaimRunnerTests
{
    [Fact]
    public void ManagerWithoutLeases_IsReportedOnce()
    {
        using LogRecorder log = Run();

        Assert.Single(log.Lines, static l => l.Contains("does not support leases", StringComparison.Ordinal));
    }

    [Fact]
    public void RejectedLease_IsReportedOnce()
    {
        using LogRecorder log = Run(Api.Ext.Claims.BindService(new FullCluster()));

        Assert.Single(log.Lines, static l => l.Contains("this cluster is full", StringComparison.Ordinal));
    }

    // Requests a lease for one minute, from a manager that never gives it.
    private static LogRecorder Run(params ServerServiceDefinition[] services)
    {
        var log = new LogRecorder();
        var loop = new SimulationLoop(1);
        var issuer = new SimulatedCertificateIssuer(loop.ForkRandom());
        ClusterCa ca = ClusterCa.Create(issuer, loop.Now);
        var credentials = new NodeCredentialsSource(ca.IssueCredentials("node1", NodeRole.Manager, "c1", TimeSpan.FromDays(90), loop.Now));
        SimulatedHost host = loop.AddHost("node1");
        InMemoryHost network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = issuer }).AddHost(host.Name, host.Create("rpc"));
        network.Listen("node1:4242", services, credentials, host.Create("server"));
        IRpcConnector connector = network.CreateConnector(RpcTrust.Mutual(credentials));
        LeaderOnlyRunner.Start(
            ["invoices"],
            _ => connector.Connect("node1:4242", SwarmRoleNames.Manager),
            static (_, _) => throw new InvalidOperationException("the work must not run"),
            host,
            "program1",
            log
        );
        loop.RunFor(TimeSpan.FromMinutes(1));
        return log;
    }

    private sealed class FullCluster : Api.Ext.Claims.ClaimsBase
    {
        public override Task<RenewLeaseResponse> Renew(RenewLeaseRequest request, ServerCallContext context) =>
            Task.FromResult(new RenewLeaseResponse { IsValid = true, Rejection = "this cluster is full" });
    }
}
