// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Testing;

namespace Swarm.Client.Tests.Connections;

/// <summary>Tests calls that fail over from one manager to the next.</summary>
public sealed class ClusterConnectionTests
{
    [Fact]
    public void Dispose_DuringACall_ItFailsLikeAnyCall_AndTriesNoFurtherManager()
    {
        var loop = new SimulationLoop(1);
        Mailbox mailbox = loop.AddHost("client").Create("rpc");
        var network = new InMemoryNetwork(new InMemoryNetworkOptions { Issuer = new SimulatedCertificateIssuer(loop.ForkRandom()) });
        IRpcConnector connector = network.AddHost("client", mailbox).CreateConnector(RpcTrust.Unverified);

        Assert.Throws<RpcException>(() => loop.Run(mailbox, CallAsync, TimeSpan.FromMinutes(1)));

        async Task CallAsync()
        {
            var cluster = new ClusterConnection(connector, static () => ["first:4242", "second:4242"]);
            using AsyncUnaryCall<ListNodesResponse> call = new Control.ControlClient(cluster.Invoker).ListNodesAsync(
                new ListNodesRequest()
            );
            await cluster.DisposeAsync();
            await call;
        }
    }

    [Theory]
    [InlineData("docker.swarmkit.v1.Watch", "Watch", false)]
    [InlineData("docker.swarmkit.v1.Logs", "SubscribeLogs", false)]
    [InlineData("swarm.ext.v1.Usage", "Read", false)]
    [InlineData("swarm.ext.v1.Images", "List", false)]
    [InlineData("swarm.ext.v1.Backup", "Save", false)]
    [InlineData("shop.Orders", "Export", true)]
    public async Task ReadStream_InterruptedBeforeItsFirstMessage_FailsOver(string service, string method, bool isMarked)
    {
        var managers = new FirstCallFails(new SwarmException(SwarmErrorCode.Unavailable, "the connection was lost"));
        await using var cluster = new ClusterConnection(managers, static () => ["first:4242", "second:4242"]);

        await ReadAsync(cluster.Invoker, service, method, isMarked ? SwarmClient.MarkAsRead(default) : default);

        Assert.Equal(["first:4242", "second:4242"], managers.Calls);
    }

    [Theory]
    [InlineData("swarm.ext.v1.Images", "Remove")]
    [InlineData("shop.Orders", "List")]
    public async Task OtherStream_InterruptedBeforeItsFirstMessage_IsNotSentAgain(string service, string method)
    {
        var managers = new FirstCallFails(new SwarmException(SwarmErrorCode.Unavailable, "the connection was lost"));
        await using var cluster = new ClusterConnection(managers, static () => ["first:4242", "second:4242"]);

        await Assert.ThrowsAsync<RpcException>(() => ReadAsync(cluster.Invoker, service, method, default));
        Assert.Equal(["first:4242"], managers.Calls);

        // The next call starts with another manager.
        await ReadAsync(cluster.Invoker, service, method, default);
        Assert.Equal(["first:4242", "second:4242"], managers.Calls);
    }

    [Fact]
    public async Task WriteStream_RejectedWithoutEffect_FailsOver()
    {
        var managers = new FirstCallFails(new SwarmException(SwarmErrorCode.NotLeader, "this manager is not the leader"));
        await using var cluster = new ClusterConnection(managers, static () => ["first:4242", "second:4242"]);

        await ReadAsync(cluster.Invoker, "swarm.ext.v1.Images", "Remove", default);

        Assert.Equal(["first:4242", "second:4242"], managers.Calls);
    }

    [Theory]
    [InlineData("swarm.ext.v1.Usage", "Read", 2)]
    [InlineData("shop.Orders", "Watch", 1)]
    public async Task Stream_RejectedAsOverloaded_IsRetriedIfItIsARead(string service, string method, int calls)
    {
        var managers = new FirstCallFails(LoadShedding.Reject("watch", "overloaded"));
        await using var cluster = new ClusterConnection(managers, static () => ["first:4242", "second:4242"]);
        CallInvoker invoker = cluster.Invoker.Intercept(new OverloadInterceptor(TimeProvider.System));

        await Record.ExceptionAsync(() => ReadAsync(invoker, service, method, default));

        Assert.Equal(Enumerable.Repeat("first:4242", calls), managers.Calls);
    }

    private static async Task ReadAsync(CallInvoker invoker, string service, string name, CallOptions options)
    {
        Marshaller<byte[]> bytes = Marshallers.Create(static message => message, static message => message);
        var method = new Method<byte[], byte[]>(MethodType.ServerStreaming, service, name, bytes, bytes);
        using AsyncServerStreamingCall<byte[]> call = invoker.AsyncServerStreamingCall(method, null, options, []);
        Assert.False(await call.ResponseStream.MoveNext(TestContext.Current.CancellationToken));
    }

    /// <summary>Fails the first stream, and ends the others without a message.</summary>
    private sealed class FirstCallFails(SwarmException error) : IRpcConnector
    {
        public List<string> Calls { get; } = [];

        public IRpcConnection Connect(string address, string serverName) => new Connection(this, address);

        private Task<bool> Answer(string address)
        {
            Calls.Add(address);
            return Calls.Count == 1 ? Task.FromException<bool>(RpcErrors.ToRpcException(error)) : Task.FromResult(false);
        }

        private sealed class Connection(FirstCallFails owner, string address) : Interceptor, IRpcConnection
        {
            // The interceptor answers every call, so this connection is never opened.
            public CallInvoker Invoker =>
                new GrpcConnector(RpcTrust.Unverified).Connect("127.0.0.1:1", SwarmRoleNames.Manager).Invoker.Intercept(this);

            public int Generation => 0;

            public ValueTask DisposeAsync() => ValueTask.CompletedTask;

            public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
                TRequest request,
                ClientInterceptorContext<TRequest, TResponse> context,
                AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
            )
            {
                var stream = new EmptyStream<TResponse>(owner.Answer(address));
                return new(stream, Task.FromResult(Metadata.Empty), static () => default, static () => [], static () => { });
            }
        }

        private sealed class EmptyStream<T>(Task<bool> end) : IAsyncStreamReader<T>
        {
            public T Current => throw new InvalidOperationException();

            public Task<bool> MoveNext(CancellationToken cancellationToken) => end;
        }
    }
}
