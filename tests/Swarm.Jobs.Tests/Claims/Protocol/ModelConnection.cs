// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Rpc;
using Swarm.Rpc.InMemory;
using Swarm.Rpc.Internal;

namespace Swarm.Jobs.Tests;

/// <summary>
/// Carries one host's calls to one leader, without gRPC. Calls can be reordered, and can arrive after the caller has given up.
/// </summary>
internal sealed class ModelConnection(ProtocolWorld world, string host, TimeProvider time, ModelLeader leader)
    : CallInvoker,
        IRpcConnection,
        ICallerIdentity
{
    private const int MaxRetransmissions = 10;

    public bool HasFailed { get; private set; }

    public CallInvoker Invoker => this;

    public CallerRole Role => CallerRole.Worker;

    public string NodeId => host;

    public string Organization => "";

    public string RemoteAddress => host;

    public bool IsLocal => false;

    public string ForwardedBy => "";

    public string CertificateDigest => "";

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        var response = new TaskCompletionSource<TResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        ITimer deadline = time.CreateTimer(
            _ => Fail(),
            null,
            (options.Deadline - time.GetUtcNow().UtcDateTime) ?? Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
        CancellationTokenRegistration cancellation = options.CancellationToken.Register(Fail);
        Send(NodeId, leader.Host.Name, () => leader.Calls.Post(Serve), Fail);
        return new AsyncUnaryCall<TResponse>(response.Task, null!, null!, null!, () =>
        {
            deadline.Dispose();
            cancellation.Dispose();
        });

        void Serve()
        {
            Task call = request switch
            {
                ClaimCommands commands => leader.Service.Write(commands, CreateContext()),
                RenewLeaseRequest renewal => leader.Service.Renew(renewal, CreateContext()),
                GetJobRequest lookup => leader.History.GetJob(lookup, CreateContext()),
                _ => throw new NotSupportedException($"the model does not serve {method.FullName}"),
            };
            Respond(call, () => response.TrySetResult(((Task<TResponse>)call).Result), () => Reject(call));
        }

        void Reject(Task call)
        {
            // A lookup that finds nothing is an answer, not a broken connection.
            if (request is GetJobRequest && call.Exception?.InnerException is SwarmException { Code: SwarmErrorCode.NotFound } missing)
            {
                response.TrySetException(missing);
            }
            else
            {
                Fail();
            }
        }

        void Fail() => HasFailed |= response.TrySetException(new RpcException(new Status(StatusCode.Unavailable, "the call has failed")));
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    )
    {
        var stream = new ChangeStream(this, leader.Host.Name);
        options.CancellationToken.Register(stream.End);
        Send(NodeId, leader.Host.Name, () => leader.Calls.Post(Serve), stream.End);
        return new AsyncServerStreamingCall<TResponse>((IAsyncStreamReader<TResponse>)(object)stream, null!, null!, null!, stream.End);

        void Serve() =>
            Respond(leader.Service.Follow((FollowClaimsRequest)(object)request, stream, CreateContext()), stream.End, stream.End);
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options,
        TRequest request
    ) => throw new NotSupportedException();

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new NotSupportedException();

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions options
    ) => throw new NotSupportedException();

    private TestCallContext CreateContext()
    {
        var context = new TestCallContext(CancellationToken.None);
        context.SetCaller(this);
        return context;
    }

    private void Respond(Task call, Action succeed, Action fail) =>
        call.GetAwaiter()
            .OnCompleted(() =>
            {
                if (call.Exception?.InnerException is { } error && !ManagerCalls.IsCallError(error))
                {
                    throw new InvalidOperationException("the service has a bug", error);
                }

                Send(leader.Host.Name, host, call.IsCompletedSuccessfully ? succeed : fail, fail);
            });

    private void Send(string from, string to, Action arrive, Action reset, int retransmissions = 0)
    {
        LinkDecision decision = world.Network.Decide(from, to, size: 0);
        if (decision.Action == LinkAction.Drop && retransmissions < MaxRetransmissions)
        {
            world.After(world.UpTo(2), () => Send(from, to, arrive, reset, retransmissions + 1));
        }
        else
        {
            world.After(decision.Delay, decision.Action == LinkAction.Deliver ? arrive : reset);
        }
    }

    private sealed class ChangeStream(ModelConnection connection, string sender)
        : IServerStreamWriter<ClaimChanges>,
            IAsyncStreamReader<ClaimChanges>
    {
        private readonly Channel<ClaimChanges> _arrived = Channel.CreateUnbounded<ClaimChanges>();

        public WriteOptions? WriteOptions { get; set; }

        public ClaimChanges Current { get; private set; } = null!;

        public void End() => _arrived.Writer.TryComplete();

        public Task WriteAsync(ClaimChanges message)
        {
            var written = new TaskCompletionSource();
            connection.Send(sender, connection.NodeId, Arrive, End);
            return written.Task;

            void Arrive()
            {
                _arrived.Writer.TryWrite(message);
                written.SetResult();
            }
        }

        public async Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (!await _arrived.Reader.WaitToReadAsync(CancellationToken.None))
            {
                return false;
            }

            Current = await _arrived.Reader.ReadAsync(CancellationToken.None);
            return true;
        }
    }
}
