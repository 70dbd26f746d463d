// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Connects a client to a handler on the node, without a manager.</summary>
internal sealed class DirectWire(FakeStream<TaskFrame> incoming, FakeStream<TaskFrame> outgoing)
    : CallInvoker,
        IClientStreamWriter<TaskFrame>
{
    public WriteOptions? WriteOptions { get; set; }

    public static async Task<TaskChannel> OpenAsync(TaskRequest request, Mailbox mailbox, Func<TaskChannel, CancellationToken, Task> serve)
    {
        var toClient = new FakeStream<TaskFrame>();
        var toNode = new FakeStream<TaskFrame>();
        toClient.Send(new TaskFrame { Accepted = true });
        TaskChannel client = await TaskChannel.OpenAsync(new DirectWire(toClient, toNode), request, mailbox.Time, CancellationToken.None);
        TaskChannel node = await TaskChannel.AcceptAsync(new DirectWire(toNode, toClient), mailbox.Time, CancellationToken.None);
        var closed = new CancellationTokenSource();
        mailbox.Observe(ServeAsync());
        mailbox.Observe(WatchAsync());
        return client;

        async Task ServeAsync()
        {
            try
            {
                await serve(node, closed.Token);
                node.Complete(null);
            }
            catch (Exception e) when (e is SwarmException or OperationCanceledException)
            {
                node.Complete(e as SwarmException ?? new SwarmException(SwarmErrorCode.Unavailable, e.Message));
            }
        }

        async Task WatchAsync()
        {
            await node.Closed;
            closed.Cancel();
        }
    }

    public Task WriteAsync(TaskFrame message)
    {
        outgoing.Send(message);
        return Task.CompletedTask;
    }

    public Task CompleteAsync() => Task.CompletedTask;

    public override AsyncDuplexStreamingCall<TIn, TOut> AsyncDuplexStreamingCall<TIn, TOut>(
        Method<TIn, TOut> method,
        string? host,
        CallOptions options
    ) =>
        new(
            (IClientStreamWriter<TIn>)(object)this,
            (IAsyncStreamReader<TOut>)(object)incoming,
            Task.FromResult(Metadata.Empty),
            static () => Status.DefaultSuccess,
            static () => Metadata.Empty,
            () => outgoing.End(StatusCode.OK)
        );

    public override AsyncClientStreamingCall<TIn, TOut> AsyncClientStreamingCall<TIn, TOut>(
        Method<TIn, TOut> method,
        string? host,
        CallOptions options
    ) => throw new NotSupportedException();

    public override AsyncServerStreamingCall<TOut> AsyncServerStreamingCall<TIn, TOut>(
        Method<TIn, TOut> method,
        string? host,
        CallOptions options,
        TIn request
    ) => throw new NotSupportedException();

    public override AsyncUnaryCall<TOut> AsyncUnaryCall<TIn, TOut>(
        Method<TIn, TOut> method,
        string? host,
        CallOptions options,
        TIn request
    ) => throw new NotSupportedException();

    public override TOut BlockingUnaryCall<TIn, TOut>(Method<TIn, TOut> method, string? host, CallOptions options, TIn request) =>
        throw new NotSupportedException();
}
