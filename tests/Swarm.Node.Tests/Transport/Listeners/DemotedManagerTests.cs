// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>A demoted manager keeps its certificate until it expires.</summary>
public sealed class DemotedManagerTests
{
    private static readonly PeerIdentity Demoted = new(
        new CertificateSubject("cluster", SwarmRoleNames.Manager, "demoted"),
        DateTimeOffset.MaxValue,
        "192.0.2.7:1"
    );

    private readonly RpcServerOptions _rules = new() { IsWorker = static id => id == "demoted" };
    private readonly CallerAuthorizer _authorizer;

    public DemotedManagerTests()
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        NodeCredentials leader = ClusterCa
            .Create(CertificateIssuer.Default, now)
            .IssueCredentials("leader", NodeRole.Manager, "cluster", TimeSpan.FromDays(1), now);
        _authorizer = new(_rules, new NodeCredentialsSource(leader), TimeProvider.System);
    }

    [Theory]
    [InlineData("/docker.swarmkit.v1.Control/ListClusters")]
    [InlineData("/docker.swarmkit.v1.CA/GetUnlockKey")]
    [InlineData("/swarm.ext.v1.Backup/Save")]
    public void MethodForManagers_IsDenied(string method) =>
        Assert.Equal(
            StatusCode.PermissionDenied,
            Assert.Throws<RpcException>(() => _authorizer.AuthorizeCall(Demoted, method, [])).StatusCode
        );

    [Fact]
    public void Session_IsThatOfAWorker() =>
        Assert.Equal(CallerRole.Worker, _authorizer.AuthorizeCall(Demoted, "/docker.swarmkit.v1.Dispatcher/Session", []).Role);

    [Theory]
    [InlineData("/docker.swarmkit.v1.Watch/Watch", true)]
    [InlineData("/docker.swarmkit.v1.Dispatcher/Session", false)]
    public async Task StreamFromBeforeTheDemotion_EndsIfItIsOnlyForManagers(string name, bool ends)
    {
        var cluster = new TlsCluster();
        var demoted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Method<byte[], byte[]> method = TlsCluster.MethodOf(name);
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(method, async (IAsyncStreamReader<byte[]> _, IServerStreamWriter<byte[]> responses, ServerCallContext _) =>
            {
                await responses.WriteAsync([1]);
                await demoted.Task;
                await responses.WriteAsync([2]);
            })
            .Build();
        await using RpcServer server = await cluster.ServeAsync(options =>
        {
            options.RemoteServices = [service];
            options.IsWorker = _ => demoted.Task.IsCompleted;
        });
        var manager = new NodeCredentialsSource(cluster.Issue("manager2", NodeRole.Manager));
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(manager));
        using AsyncDuplexStreamingCall<byte[], byte[]> call = connection.Invoker.AsyncDuplexStreamingCall(method, null, default);
        Assert.True(await call.ResponseStream.MoveNext());

        demoted.SetResult();

        Assert.Equal(ends, await Record.ExceptionAsync(() => call.ResponseStream.MoveNext()) is RpcException);
    }

    [Theory]
    [InlineData("/swarm.ext.v1.Backup/Restore", false, "Unavailable")]
    [InlineData("/swarm.ext.v1.Backup/Restore", true, "Unavailable")]
    [InlineData("/swarm.ext.v1.RaftLink/Messages", false, "Worker")]
    [InlineData("/swarm.ext.v1.RaftLink/Messages", true, "PermissionDenied")]
    [InlineData("/docker.swarmkit.v1.LogBroker/PublishLogs", true, "PermissionDenied")]
    public async Task SilentStream_EndsAfterTheDemotionOrRemoval_NoLongerHasTheRightsOfAManager(
        string name,
        bool isRemoved,
        string expected
    )
    {
        var cluster = new TlsCluster();
        var opened = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Method<byte[], byte[]> method = TlsCluster.MethodOf(name);
        CallerRole role = CallerRole.None;
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(method, async (IAsyncStreamReader<byte[]> requests, IServerStreamWriter<byte[]> _, ServerCallContext context) =>
            {
                opened.SetResult();
                await requests.MoveNext();
                role = context.GetCaller().Role;
            })
            .Build();
        await using RpcServer server = await cluster.ServeAsync(options =>
        {
            options.RemoteServices = [service];
            options.IsWorker = _ => opened.Task.IsCompleted && !isRemoved;
            options.IsBlacklisted = _ => opened.Task.IsCompleted && isRemoved;
        });
        var manager = new NodeCredentialsSource(cluster.Issue("manager2", NodeRole.Manager));
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Mutual(manager));
        using AsyncDuplexStreamingCall<byte[], byte[]> call = connection.Invoker.AsyncDuplexStreamingCall(method, null, default);
        await opened.Task.WaitAsync(TestLimits.Hang);

        await call.RequestStream.CompleteAsync();
        Exception? error = await Record.ExceptionAsync(() => call.ResponseStream.MoveNext());

        Assert.Equal(expected, error is RpcException rejected ? $"{rejected.StatusCode}" : $"{role}");
    }

    [Theory]
    [InlineData("/docker.swarmkit.v1.Control/ListNodes", "revoked", true)]
    [InlineData("/docker.swarmkit.v1.CA/GetUnlockKey", "demoted", true)]
    [InlineData("/swarm.ext.v1.SharedKeys/Add", "demoted", false)]
    [InlineData("/swarm.ext.v1.SharedKeys/Add", "removed", true)]
    [InlineData("/swarm.ext.v1.SharedKeys/Add", "reserved", true)]
    [InlineData("/docker.swarmkit.v1.Dispatcher/Heartbeat", "reserved", false)]
    [InlineData("/docker.swarmkit.v1.Control/RemoveNode", "removed", false)]
    public async Task UnaryCall_CallerLosesItsPermissionWhileItWaits_GetsNoResponse(string name, string change, bool isWithheld)
    {
        var cluster = new TlsCluster();
        bool hasChanged = false;
        var method = new Method<byte[], byte[]>(
            MethodType.Unary,
            name.Split('/')[1],
            name.Split('/')[2],
            TlsCluster.MethodOf(name).RequestMarshaller,
            TlsCluster.MethodOf(name).ResponseMarshaller
        );
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(method, (byte[] request, ServerCallContext _) =>
            {
                hasChanged = true;
                return Task.FromResult(request);
            })
            .Build();
        await using RpcServer server = await cluster.ServeAsync(options =>
        {
            options.RemoteServices = [service];
            options.IsBlacklisted = _ => hasChanged && change is "revoked" or "removed";
            options.IsWorker = _ => hasChanged && change is "demoted" or "reserved";
            options.IsReservedWorker = _ => hasChanged && change == "reserved";
        });
        RpcTrust trust =
            change == "revoked"
                ? RpcTrust.Client(cluster.IssueClient("alice"))
                : RpcTrust.Mutual(new NodeCredentialsSource(cluster.Issue("manager2", NodeRole.Manager)));
        await using IRpcConnection connection = TlsCluster.Connect(server, trust);

        Exception? error = await Record.ExceptionAsync(() => connection.Invoker.AsyncUnaryCall(method, null, default, [1]).ResponseAsync);

        Assert.Equal(
            isWithheld ? SwarmErrorCode.OutcomeUnknown : null,
            error is RpcException e ? RpcErrors.ToSwarmException(e).Code : (SwarmErrorCode?)null
        );
    }

    [Fact]
    public void ClientStream_OfADemotedManager_EndsWhenWorkersLoseClientAccess()
    {
        _rules.WorkerClientRole = static _ => CallerRole.Client;
        CallerIdentity client = _authorizer.AuthorizeCall(Demoted, "/docker.swarmkit.v1.Watch/Watch", []);

        _rules.WorkerClientRole = static _ => CallerRole.None;

        Assert.Throws<RpcException>(() => _authorizer.CheckOpenCall(client, Demoted));
    }

    [Fact]
    public async Task Client_IsRevokedWhileItSends_ItsNextMessageIsRejected()
    {
        var cluster = new TlsCluster();
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        int count = 0;
        Method<byte[], byte[]> method = TlsCluster.MethodOf("/docker.swarmkit.v1.Control/CreateService");
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(method, async (IAsyncStreamReader<byte[]> requests, IServerStreamWriter<byte[]> _, ServerCallContext _) =>
            {
                while (await requests.MoveNext())
                {
                    count++;
                    received.SetResult();
                }
            })
            .Build();
        await using RpcServer server = await cluster.ServeAsync(options =>
        {
            options.RemoteServices = [service];
            options.IsBlacklisted = _ => received.Task.IsCompleted;
        });
        await using IRpcConnection connection = TlsCluster.Connect(server, RpcTrust.Client(cluster.IssueClient("alice")));
        using AsyncDuplexStreamingCall<byte[], byte[]> call = connection.Invoker.AsyncDuplexStreamingCall(method, null, default);
        await call.RequestStream.WriteAsync([1]);
        await received.Task.WaitAsync(TestLimits.Hang);

        await call.RequestStream.WriteAsync([2]);

        RpcException error = await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext());
        Assert.Equal(StatusCode.PermissionDenied, error.StatusCode);
        Assert.Equal(1, count);
    }

    [Fact]
    public void CallForTheConsensus_ForwardedInTheNameOfAManager_IsRejected()
    {
        Metadata headers = ForwardedIdentity.Write(new CallerIdentity(CallerRole.Manager, "leader", "cluster"), "192.0.2.1:1");

        _rules.HasNewerCertificate = static _ => true;

        Assert.Throws<RpcException>(() => _authorizer.AuthorizeCall(Demoted, "/docker.swarmkit.v1.RaftMembership/Leave", headers));
    }
}
