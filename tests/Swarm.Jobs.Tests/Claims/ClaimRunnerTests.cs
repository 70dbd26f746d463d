// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>Tests how a node requests its leases, and reports problems with them.</summary>
public sealed class ClaimRunnerTests
{
    [Fact]
    public void ManagerWithoutLeases_IsReportedOnce()
    {
        using LogRecorder log = Run();

        Assert.Single(log.Lines, static l => l.Contains("the cluster leader does not support", StringComparison.Ordinal));
    }

    [Fact]
    public void ManagerWithoutLeases_CallsAndReadinessNameTheCause()
    {
        using var log = new LogRecorder();
        var loop = new SimulationLoop(1);
        ClaimRunner runner = Start(loop, log);

        Task call = runner.Mailbox.RunAsync(() => runner.CallAsync(new ClaimCommand(), CancellationToken.None));

        Assert.True(loop.RunUntil(() => call.IsCompleted, TimeSpan.FromMinutes(1)));
        SwarmException error = Assert.IsType<SwarmException>(call.Exception?.InnerException);
        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        MessageAssert.Mentions(error.Message, "AddJobs");
        MessageAssert.Mentions(runner.DescribeMissingLease(), "AddJobs");
    }

    [Fact]
    public void Leader_StopsSupportingLeases_TheLostLeaseIsNotBlamedOnTheNetwork()
    {
        using LogRecorder log = Run(Api.Ext.Claims.BindService(new DowngradedCluster()));

        string lost = Assert.Single(log.Lines, static l => l.Contains("no manager renewed", StringComparison.Ordinal));
        MessageAssert.Mentions(lost, "AddJobs");
        Assert.DoesNotContain("firewall", lost, StringComparison.Ordinal);
    }

    [Fact]
    public void RejectedLease_IsReportedOnce()
    {
        using LogRecorder log = Run(Api.Ext.Claims.BindService(new FullCluster()));

        Assert.Single(log.Lines, static l => l.Contains("this cluster is full", StringComparison.Ordinal));
    }

    [Fact]
    public void ManagerThatIsStillJoining_IsNotReportedAsOneWithoutLeases()
    {
        var manager = new StartingManager(StatusCode.Unimplemented);
        manager.Ready.SetResult();

        using LogRecorder log = Run(Api.Ext.Claims.BindService(manager));

        Assert.True(manager.Requests.Count > 1);
        Assert.DoesNotContain(log.Lines, static l => l.Contains("the cluster leader does not support", StringComparison.Ordinal));
    }

    // The leader may already have assigned work to this lease.
    [Theory]
    [InlineData(StatusCode.OK)]
    [InlineData(StatusCode.Unavailable)]
    public void Stop_DuringTheFirstRequest_ReleasesTheLease(StatusCode firstResponse)
    {
        using var log = new LogRecorder();
        var loop = new SimulationLoop(1);
        var manager = new StartingManager(firstResponse);
        ClaimRunner runner = Start(loop, log, Api.Ext.Claims.BindService(manager));
        Assert.True(loop.RunUntil(() => manager.Requests.Count > 0, TimeSpan.FromMinutes(1)));

        Task stop = runner.StopAsync(CancellationToken.None);
        loop.RunFor(TimeSpan.FromMilliseconds(100));
        manager.Ready.SetResult();

        Assert.True(loop.RunUntil(() => stop.IsCompletedSuccessfully, TimeSpan.FromMinutes(1)));
        Assert.True(manager.Requests[^1].Release);
    }

    // Runs a node that requests a lease, for one simulated minute.
    private static LogRecorder Run(params ServerServiceDefinition[] services)
    {
        var log = new LogRecorder();
        var loop = new SimulationLoop(1);
        Start(loop, log, services);
        loop.RunFor(TimeSpan.FromMinutes(1));
        return log;
    }

    private static ClaimRunner Start(SimulationLoop loop, LogRecorder log, params ServerServiceDefinition[] services)
    {
        var issuer = new SimulatedCertificateIssuer(loop.ForkRandom());
        ClusterCa ca = ClusterCa.Create(issuer, loop.Now);
        var credentials = new NodeCredentialsSource(ca.IssueCredentials("node1", NodeRole.Manager, "c1", TimeSpan.FromDays(90), loop.Now));
        SimulatedHost host = loop.AddHost("node1");
        InMemoryHost network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = issuer }).AddHost(host.Name, host.Create("rpc"));
        var listen = new CallerRules { Roles = new FeatureRoles([.. SwarmManager.DefaultFeatures, new JobsFeature()]).Of };
        network.Listen("node1:4242", services, credentials, host.Create("server"), listen);
        IRpcConnector connector = network.CreateConnector(RpcTrust.Mutual(credentials));
        return LeaderOnlyRunner.Start(
            ["invoices"],
            _ => connector.Connect("node1:4242", SwarmRoleNames.Manager),
            static (_, _) => throw new InvalidOperationException("the work must not run"),
            host,
            "program1",
            log
        );
    }

    private sealed class StartingManager(StatusCode firstResponse) : Api.Ext.Claims.ClaimsBase
    {
        public TaskCompletionSource Ready { get; } = new();

        public List<RenewLeaseRequest> Requests { get; } = [];

        public override async Task<RenewLeaseResponse> Renew(RenewLeaseRequest request, ServerCallContext context)
        {
            Requests.Add(request);
            StatusCode code = Requests.Count == 1 ? firstResponse : StatusCode.OK;
            await Ready.Task;
            return code == StatusCode.OK
                ? new RenewLeaseResponse { IsValid = !request.Release }
                : throw new RpcException(new Status(code, ""));
        }
    }

    private sealed class DowngradedCluster : Api.Ext.Claims.ClaimsBase
    {
        private int _renewals;

        public override Task<RenewLeaseResponse> Renew(RenewLeaseRequest request, ServerCallContext context) =>
            _renewals++ < 3 ? Task.FromResult(new RenewLeaseResponse { IsValid = true }) : base.Renew(request, context);
    }

    private sealed class FullCluster : Api.Ext.Claims.ClaimsBase
    {
        public override Task<RenewLeaseResponse> Renew(RenewLeaseRequest request, ServerCallContext context) =>
            Task.FromResult(new RenewLeaseResponse { IsValid = true, Rejection = "this cluster is full" });
    }
}
