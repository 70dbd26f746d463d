// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests.Transport;

/// <summary>Tests services that complete a call while one of their tasks is still using it.</summary>
public sealed class EndedCallTests
{
    private const string Method = "/docker.swarmkit.v1.Dispatcher/Heartbeat";

    // A client receives only part of a message this large until it starts reading.
    private const int LargeMessage = 1024 * 1024;

    /// <summary>A program in a task can ignore its input. Its node must still notice that the client has disconnected.</summary>
    [Fact]
    public async Task ServiceEndsDuringAWrite_ClientDoesNotRead_CallEnds()
    {
        CancellationToken cancellationToken = TestContext.Current.CancellationToken;
        var cluster = new TlsCluster();
        var started = new TaskCompletionSource<Task>(TaskCreationOptions.RunContinuationsAsynchronously);
        ServerServiceDefinition service = ServerServiceDefinition
            .CreateBuilder()
            .AddMethod(
                TlsCluster.MethodOf(Method),
                (IAsyncStreamReader<byte[]> _, IServerStreamWriter<byte[]> responses, ServerCallContext _) =>
                {
                    started.SetResult(responses.WriteAsync(new byte[LargeMessage]));
                    return Task.CompletedTask;
                }
            )
            .Build();
        await using RpcServer server = await cluster.ServeAsync(o => o.RemoteServices = [service]);
        await using IRpcConnection connection = TlsCluster.Connect(
            server,
            RpcTrust.Mutual(new NodeCredentialsSource(cluster.Issue("worker1", NodeRole.Worker)))
        );
        using AsyncDuplexStreamingCall<byte[], byte[]> call = connection.Invoker.AsyncDuplexStreamingCall(
            TlsCluster.MethodOf(Method),
            null,
            new CallOptions(cancellationToken: cancellationToken)
        );

        Task writing = await started.Task.WaitAsync(TestLimits.Hang, cancellationToken);
        await Task.WhenAny(writing).WaitAsync(TestLimits.Hang, cancellationToken);

        await Assert.ThrowsAsync<RpcException>(() => call.ResponseStream.MoveNext(cancellationToken));
    }
}
