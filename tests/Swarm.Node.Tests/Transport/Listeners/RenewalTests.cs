// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests open connections while the certificates on both sides are replaced or expire.</summary>
public sealed class RenewalTests
{
    private const string WorkerMethod = "/docker.swarmkit.v1.Dispatcher/Heartbeat";
    private readonly TlsCluster _cluster = new();

    [Fact]
    public async Task Credentials_Replaced_NewCallsShowThemOpenOnesGoOn()
    {
        var client = new NodeCredentialsSource(_cluster.Issue("before", NodeRole.Worker));
        var publications = new Publications();
        await using RpcServer server = await ServeAsync(publications);
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(client));
        Assert.StartsWith("Worker|before|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);
        using AsyncClientStreamingCall<PublishLogsMessage, PublishLogsResponse> open = new LogBroker.LogBrokerClient(
            connection.Invoker
        ).PublishLogs(cancellationToken: TestContext.Current.CancellationToken);
        await open.RequestStream.WriteAsync(new PublishLogsMessage { SubscriptionId = "1" }, TestContext.Current.CancellationToken);
        Assert.Equal(0, connection.Generation);

        client.Replace(_cluster.Issue("after", NodeRole.Manager));
        Assert.Equal(1, connection.Generation);
        Assert.StartsWith("Manager|after|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);
        Assert.Equal(1, connection.Generation);
        await open.RequestStream.WriteAsync(new PublishLogsMessage { SubscriptionId = "2" }, TestContext.Current.CancellationToken);
        await open.RequestStream.CompleteAsync();
        await open.ResponseAsync;
        Assert.Equal(["before 1", "before 2"], publications.Taken);
    }

    [Fact]
    public async Task Disposed_AfterARenewal_EndsTheCallsOfBothConnections()
    {
        var client = new NodeCredentialsSource(_cluster.Issue("w1", NodeRole.Worker));
        await using RpcServer server = await ServeAsync(new Publications());
        IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(client));
        using AsyncClientStreamingCall<PublishLogsMessage, PublishLogsResponse> open = new LogBroker.LogBrokerClient(
            connection.Invoker
        ).PublishLogs(cancellationToken: TestContext.Current.CancellationToken);
        await open.RequestStream.WriteAsync(new PublishLogsMessage(), TestContext.Current.CancellationToken);
        client.Replace(_cluster.Issue("w1", NodeRole.Worker));
        await TlsCluster.CallAsync(connection, WorkerMethod);

        await connection.DisposeAsync();
        await Assert.ThrowsAsync<RpcException>(() => open.ResponseAsync);
        await Assert.ThrowsAsync<ObjectDisposedException>(() => TlsCluster.CallAsync(connection, WorkerMethod));
    }

    [Fact]
    public async Task Server_WhoseCertificateExpiredWhileConnected_IsValidatedAgain()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var own = new NodeCredentialsSource(_cluster.Issue("manager1", NodeRole.Manager));
        var client = new NodeCredentialsSource(Issue90Days("w1", NodeRole.Worker, clock));
        await using RpcServer server = await _cluster.ServeAsync(credentials: own);
        await using IRpcConnection connection = new GrpcTransport(new RpcClientOptions { Time = clock })
            .CreateConnector(RpcTrust.Mutual(client))
            .Connect(server.RemoteEndPoint!.ToString(), SwarmRoleNames.Manager);
        await TlsCluster.CallAsync(connection, WorkerMethod);

        clock.Advance(TimeSpan.FromDays(2));
        var rejected = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, WorkerMethod));
        Assert.Contains("cannot trust the server", RpcErrors.ToSwarmException(rejected).Message, StringComparison.Ordinal);
        own.Replace(Issue90Days("manager1", NodeRole.Manager, clock));
        Assert.StartsWith("Worker|w1|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Client_ThatKeepsItsConnection_MustReconnectBeforeItsCertificateExpires()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using RpcServer server = await _cluster.ServeAsync(o => o.Time = clock);
        await using var connection = new KeptConnection(server.RemoteEndPoint!, _cluster.Issue("before", NodeRole.Worker));
        Assert.StartsWith("Worker|before|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);

        Task ended = connection.Ended;
        connection.Shown = Issue90Days("after", NodeRole.Worker, clock);
        Assert.StartsWith("Worker|before|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);
        clock.Advance(TimeSpan.FromHours(13));
        await ended.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        Assert.StartsWith("Worker|after|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);

        clock.Advance(TimeSpan.FromDays(2));
        Assert.StartsWith("Worker|after|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Connection_ThatTheServerEndsInGoodOrder_CarriesItsOpenCallsOn()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        var publications = new Publications();
        await using RpcServer server = await ServeAsync(publications, clock);
        await using var connection = new KeptConnection(server.RemoteEndPoint!, _cluster.Issue("before", NodeRole.Worker));
        using AsyncClientStreamingCall<PublishLogsMessage, PublishLogsResponse> open = new LogBroker.LogBrokerClient(
            connection.Invoker
        ).PublishLogs(cancellationToken: TestContext.Current.CancellationToken);
        await open.RequestStream.WriteAsync(new PublishLogsMessage { SubscriptionId = "1" }, TestContext.Current.CancellationToken);
        await TlsCluster.CallAsync(connection, WorkerMethod);
        Task ended = connection.Ended;

        connection.Shown = Issue90Days("after", NodeRole.Worker, clock);
        clock.Advance(TimeSpan.FromHours(13));

        // The old certificate is used until the server's notification arrives.
        await Eventually.TrueAsync("the server ends the connection", async () =>
            (await TlsCluster.CallAsync(connection, WorkerMethod)).StartsWith("Worker|after|", StringComparison.Ordinal)
        );

        Assert.False(ended.IsCompleted);
        await open.RequestStream.WriteAsync(new PublishLogsMessage { SubscriptionId = "2" }, TestContext.Current.CancellationToken);
        await open.RequestStream.CompleteAsync();
        await open.ResponseAsync;
        Assert.Equal(["before 1", "before 2"], publications.Taken);
        await ended.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
    }

    [Fact]
    public async Task Certificate_NeverRenewed_IsRejectedAfterItExpired()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using RpcServer server = await _cluster.ServeAsync(o => o.Time = clock);
        await using IRpcConnection connection = TlsCluster.Connect(
            server,
            RpcTrust.Mutual(new NodeCredentialsSource(_cluster.Issue("w1", NodeRole.Worker)))
        );
        Assert.StartsWith("Worker|w1|", await TlsCluster.CallAsync(connection, WorkerMethod), StringComparison.Ordinal);
        clock.Advance(TimeSpan.FromDays(2));

        // The certificate is rejected on both the old connection and a new one. One call may fail because the old connection closes.
        var rejected = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, WorkerMethod));
        if (RpcErrors.ToSwarmException(rejected).Code == SwarmErrorCode.Unavailable)
        {
            rejected = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, WorkerMethod));
        }

        Assert.True(
            RpcErrors.ToSwarmException(rejected).Code is SwarmErrorCode.PermissionDenied or SwarmErrorCode.Unauthenticated,
            rejected.ToString()
        );
    }

    [Fact]
    public async Task Root_Replaced_ConnectionsThatWereJudgedByTheOldOneEnd()
    {
        var own = new NodeCredentialsSource(_cluster.Issue("manager1", NodeRole.Manager));
        await using RpcServer server = await _cluster.ServeAsync(credentials: own);
        await using var connection = new KeptConnection(server.RemoteEndPoint!, _cluster.Issue("w1", NodeRole.Worker));
        await TlsCluster.CallAsync(connection, WorkerMethod);

        Task ended = connection.Ended;
        own.Replace(new TlsCluster().Issue("manager1", NodeRole.Manager));
        await ended.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, WorkerMethod));
    }

    private NodeCredentials Issue90Days(string id, NodeRole role, TimeProvider clock) =>
        _cluster.Ca.IssueCredentials(id, role, TlsCluster.Id, TimeSpan.FromDays(90), clock.GetUtcNow());

    private Task<RpcServer> ServeAsync(Publications publications, TimeProvider? clock = null) =>
        _cluster.ServeAsync(o =>
        {
            o.RemoteServices = [LogBroker.BindService(publications), .. Echoes()];
            o.Time = clock ?? TimeProvider.System;
        });

    private static IEnumerable<ServerServiceDefinition> Echoes() =>
        TlsCluster.Services(static method => !method.Contains(".LogBroker/", StringComparison.Ordinal));

    private sealed class Publications : LogBroker.LogBrokerBase
    {
        public List<string> Taken { get; } = [];

        public override async Task<PublishLogsResponse> PublishLogs(
            IAsyncStreamReader<PublishLogsMessage> requestStream,
            ServerCallContext context
        )
        {
            while (await requestStream.MoveNext(context.CancellationToken))
            {
                Taken.Add($"{context.GetCaller().NodeId} {requestStream.Current.SubscriptionId}");
            }

            return new PublishLogsResponse();
        }
    }
}
