// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Grpc.Core;
using Microsoft.Extensions.Time.Testing;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests which calls use a link, and what happens to open links.</summary>
public sealed class LinkTests
{
    private const string Vital = "/docker.swarmkit.v1.Dispatcher/Heartbeat";
    private const string VitalOfFeature = "/swarm.ext.v1.Claims/Renew";
    private const string Other = "/docker.swarmkit.v1.LogBroker/PublishLogs";

    private readonly TlsCluster _cluster = new();

    [Fact]
    public async Task OnlyCriticalMethods_UseALink()
    {
        await using RpcServer server = await ServeAsync();
        await using IRpcConnection connection = Connect(server, new(_cluster.Issue("w1", NodeRole.Worker)));

        Assert.Equal("w1 link", await TlsCluster.CallAsync(connection, Vital));
        Assert.Equal("w1 link", await TlsCluster.CallAsync(connection, VitalOfFeature));
        Assert.Equal("w1 http2", await TlsCluster.CallAsync(connection, Other));
    }

    [Fact]
    public async Task NodeWithTooManyLinks_OrTooManyCalls_UsesHttp2()
    {
        await using RpcServer server = await ServeAsync();
        var worker = new NodeCredentialsSource(_cluster.Issue("w1", NodeRole.Worker));
        List<IRpcConnection> connections = [];
        List<string> ways = [];
        for (int i = 0; i <= LinkListener.MaxLinksPerWorker; i++)
        {
            connections.Add(Connect(server, worker));
            ways.Add(await TlsCluster.CallAsync(connections[i], Vital));
        }

        AsyncDuplexStreamingCall<byte[], byte[]>[] open = [.. Enumerable.Range(0, 32).Select(_ => Open(connections[0]))];

        Assert.Equal([.. Enumerable.Repeat("w1 link", LinkListener.MaxLinksPerWorker), "w1 http2"], ways);
        Assert.Equal("w1 http2", await TlsCluster.CallAsync(connections[0], Vital));
        Array.ForEach(open, static call => call.Dispose());
        await Task.WhenAll(connections.Select(static connection => connection.DisposeAsync().AsTask()));
    }

    [Theory]
    [InlineData(NodeRole.Worker, 300_000, true)]
    [InlineData(NodeRole.Worker, 400_000, false)]
    [InlineData(NodeRole.Manager, 400_000, true)]
    public async Task LargeRequestOfAWorker_UsesHttp2(NodeRole role, int size, bool usesLink)
    {
        var dispatcher = new RecordingDispatcher();
        await using RpcServer server = await _cluster.ServeAsync(options => options.RemoteServices = [Dispatcher.BindService(dispatcher)]);
        await using IRpcConnection connection = Connect(server, new(_cluster.Issue("n1", role)));

        await new Dispatcher.DispatcherClient(connection.Invoker).HeartbeatAsync(
            new HeartbeatRequest { SessionId = new string('x', size) }
        );

        Assert.Equal(usesLink, dispatcher.WasVital);
    }

    [Fact]
    public async Task LargeMessages_ArriveInOrder_AndACallThatNobodyReadsDelaysNoOther()
    {
        await using RpcServer server = await ServeAsync();
        await using IRpcConnection connection = Connect(server, new(_cluster.Issue("m2", NodeRole.Manager)));
        using AsyncDuplexStreamingCall<byte[], byte[]> call = Open(connection);
        byte[][] messages = [.. Enumerable.Range(1, 5).Select(static n => Enumerable.Repeat((byte)n, n * 800_000).ToArray())];

        Task writing = WriteAllAsync();
        Assert.Equal("m2 link", await TlsCluster.CallAsync(connection, Vital));
        Assert.False(writing.IsCompleted);

        foreach (byte[] message in messages)
        {
            Assert.True(await call.ResponseStream.MoveNext());
            Assert.True(message.AsSpan().SequenceEqual(call.ResponseStream.Current));
        }

        await writing;

        async Task WriteAllAsync()
        {
            foreach (byte[] message in messages)
            {
                await call.RequestStream.WriteAsync(message);
            }
        }
    }

    [Fact]
    public async Task Credentials_Replaced_NewCallsShowThem_OpenOnesGoOn()
    {
        await using RpcServer server = await ServeAsync();
        var client = new NodeCredentialsSource(_cluster.Issue("before", NodeRole.Worker));
        await using IRpcConnection connection = Connect(server, client);
        using AsyncDuplexStreamingCall<byte[], byte[]> open = Open(connection);
        Assert.Equal("before link", await AskAsync(open));

        client.Replace(_cluster.Issue("after", NodeRole.Manager));

        Assert.Equal(1, connection.Generation);
        Assert.Equal("after link", await TlsCluster.CallAsync(connection, Vital));
        Assert.Equal("before link", await AskAsync(open));
    }

    [Fact]
    public async Task Certificate_ExpiresWhileTheLinkIsOpen_NewCallsAreRejected()
    {
        var clock = new FakeTimeProvider(DateTimeOffset.UtcNow);
        await using RpcServer server = await _cluster.ServeAsync(options => options.Time = clock);
        using RawLink link = await RawLink.ConnectAsync(server, _cluster.Issue("w1", NodeRole.Worker));
        await link.StartAsync(1, Vital);
        Assert.Equal((int)StatusCode.OK, (await link.ReadEndAsync())?.Code);

        clock.Advance(TimeSpan.FromDays(2));
        await link.StartAsync(2, Vital);

        Assert.NotEqual((int)StatusCode.OK, (await link.ReadEndAsync())?.Code);
        Assert.Null(await link.ReadEndAsync());
    }

    [Fact]
    public async Task Root_Replaced_LinksThatWereJudgedByTheOldOneEnd()
    {
        var own = new NodeCredentialsSource(_cluster.Issue("manager1", NodeRole.Manager));
        await using RpcServer server = await _cluster.ServeAsync(credentials: own);
        NodeCredentials worker = _cluster.Issue("w1", NodeRole.Worker);
        using RawLink link = await RawLink.ConnectAsync(server, worker);
        await link.StartAsync(1, Vital);
        await link.ReadEndAsync();

        own.Replace(new TlsCluster().Issue("manager1", NodeRole.Manager));

        Assert.Null(await link.ReadEndAsync());
        using RawLink next = await RawLink.ConnectAsync(server, worker);
        Assert.Null(next.MaxCalls);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_OfAnotherClusterOrAWorker_IsNotTrusted(bool isWorker)
    {
        NodeCredentials shown = isWorker
            ? _cluster.Issue("w2", NodeRole.Worker)
            : _cluster.Foreign(_cluster.Rogue(), "manager1", NodeRole.Manager);
        await using RpcServer server = await _cluster.ServeAsync(credentials: new(shown));
        await using IRpcConnection connection = Connect(server, new(_cluster.Issue("w1", NodeRole.Worker)));

        var error = await Assert.ThrowsAsync<RpcException>(() => TlsCluster.CallAsync(connection, Vital));

        Assert.Equal(SwarmErrorCode.Unauthenticated, RpcErrors.ToSwarmException(error).Code);
    }

    [Fact]
    public async Task Server_Stops_OpenCallsFail()
    {
        RpcServer server = await ServeAsync();
        await using IRpcConnection connection = Connect(server, new(_cluster.Issue("w1", NodeRole.Worker)));
        using AsyncDuplexStreamingCall<byte[], byte[]> open = Open(connection);
        await AskAsync(open);

        await server.DisposeAsync();

        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(() => open.ResponseStream.MoveNext())).StatusCode);
    }

    private static IRpcConnection Connect(RpcServer server, NodeCredentialsSource credentials) =>
        TlsCluster.ConnectWithLinks(server, RpcTrust.Mutual(credentials));

    private static AsyncDuplexStreamingCall<byte[], byte[]> Open(IRpcConnection connection) =>
        connection.Invoker.AsyncDuplexStreamingCall(TlsCluster.MethodOf(Vital), null, default);

    private static async Task<string> AskAsync(AsyncDuplexStreamingCall<byte[], byte[]> call)
    {
        await call.RequestStream.WriteAsync([]);
        Assert.True(await call.ResponseStream.MoveNext());
        return Encoding.UTF8.GetString(call.ResponseStream.Current);
    }

    // Responds to an empty message with the caller's ID and transport, and echoes all other messages.
    private static async Task EchoAsync(
        IAsyncStreamReader<byte[]> requests,
        IServerStreamWriter<byte[]> responses,
        ServerCallContext context
    )
    {
        byte[] caller = Encoding.UTF8.GetBytes($"{context.GetCaller().NodeId} {(DedicatedThread.IsCurrent ? "link" : "http2")}");
        while (await requests.MoveNext())
        {
            await responses.WriteAsync(requests.Current.Length == 0 ? caller : requests.Current);
        }
    }

    private Task<RpcServer> ServeAsync() =>
        _cluster.ServeAsync(static options =>
            options.RemoteServices = [
                ServerServiceDefinition
                    .CreateBuilder()
                    .AddMethod(TlsCluster.MethodOf(Vital), EchoAsync)
                    .AddMethod(TlsCluster.MethodOf(VitalOfFeature), EchoAsync)
                    .AddMethod(TlsCluster.MethodOf(Other), EchoAsync)
                    .Build(),
            ]
        );

    private sealed class RecordingDispatcher : Dispatcher.DispatcherBase
    {
        public bool? WasVital { get; private set; }

        public override Task<HeartbeatResponse> Heartbeat(HeartbeatRequest request, ServerCallContext context)
        {
            WasVital = DedicatedThread.IsCurrent;
            return Task.FromResult(new HeartbeatResponse());
        }
    }
}
