// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Retries interrupted calls with one response. Writes get an idempotency key, so the cluster applies them once. Thread-safe.</summary>
/// <param name="time">The clock.</param>
/// <param name="waitsForRestart">True to wait for a manager that has stopped between two calls of one operation.</param>
internal sealed class RetryInterceptor(TimeProvider time, bool waitsForRestart) : Interceptor
{
    /// <summary>
    /// The reason of an unknown outcome if a retry found another version of the object. A leader that stores no receipts can have executed
    /// the first attempt.
    /// </summary>
    public const string ChangedReason = "changed-before-retry";

    // A client can use the invoker of another client. It does not retry errors that have a reason.
    private const string EndedReason = "retries-ended";

    // Calls with a longer pause between them belong to different operations.
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);

    // The writes of these services store receipts, or are idempotent.
    private static readonly string[] Services =
    [
        "docker.swarmkit.v1.Control",
        "swarm.ext.v1.Claims",
        "swarm.ext.v1.Clients",
        "swarm.ext.v1.DashboardLinks",
        "swarm.ext.v1.DataLocations",
        "swarm.ext.v1.Drains",
        "swarm.ext.v1.Gateways",
        "swarm.ext.v1.Peer",
        "swarm.ext.v1.Rebalancing",
        "swarm.ext.v1.Revisions",
    ];

    private long _lastResponse;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        bool isRead = Failover.IsRead(context.Method);
        if (!isRead && !Services.Contains(context.Method.ServiceName))
        {
            return continuation(request, context);
        }

        CallOptions options = isRead ? context.Options : WithKey(context.Options);
        var call = new Attempts<TResponse>(() => continuation(request, new(context.Method, context.Host, options)));
        Task<TResponse> response = RunAsync(call, isRead, options);
        return new AsyncUnaryCall<TResponse>(
            response,
            call.GetHeadersAsync(response),
            () => call.Last.GetStatus(),
            () => call.Last.GetTrailers(),
            call.Dispose
        );
    }

    private static CallOptions WithKey(CallOptions options) =>
        options.Headers?.Get(RetryProtocol.KeyHeader) is null
            ? options.WithHeaders([
                .. options.Headers ?? Metadata.Empty,
                new Metadata.Entry(RetryProtocol.KeyHeader, SystemIdGenerator.Instance.NewId()),
            ])
            : options;

    // Null if the error of the last attempt is also true for the complete call.
    private static SwarmException? Explain(SwarmException error, bool mayBeApplied)
    {
        bool isChanged = Internal.ApiCalls.IsOutOfSequence(error);
        if (
            mayBeApplied
            && error.Code != SwarmErrorCode.OutcomeUnknown
            && (isChanged || error.Code == SwarmErrorCode.AlreadyExists || CallRetry.IsUnavailable(error))
        )
        {
            string text = $"{error.Message.TrimEnd('.')}. An interrupted attempt may have applied your change. Check before you try again";
            return new SwarmException(SwarmErrorCode.OutcomeUnknown, text) { Reason = isChanged ? ChangedReason : EndedReason };
        }

        return CallRetry.IsInterruption(error) ? new SwarmException(error.Code, error.Message, error) { Reason = EndedReason } : null;
    }

    private async Task<T> RunAsync<T>(Attempts<T> call, bool isRead, CallOptions options)
    {
        long last = Interlocked.Read(ref _lastResponse);
        var retry = new CallRetry(time, waitsForRestart && last != 0 && time.GetElapsedTime(last) < MaxPause);
        bool mayBeApplied = false;
        while (true)
        {
            try
            {
                T response = await call.Last.ResponseAsync;
                Interlocked.Exchange(ref _lastResponse, time.GetTimestamp());
                return response;
            }
            catch (RpcException e)
            {
                SwarmException error = RpcErrors.ToSwarmException(e);
                mayBeApplied |= !isRead && CallRetry.IsInterruption(error) && error.Code != SwarmErrorCode.NotLeader;
                if (retry.ShouldRetry(error, options.Deadline) && await call.TryAgainAsync(retry, options.CancellationToken))
                {
                    continue;
                }

                if (Explain(error, mayBeApplied) is { } explained)
                {
                    throw RpcErrors.ToRpcException(explained);
                }

                throw;
            }
        }
    }

    private sealed class Attempts<T>(Func<AsyncUnaryCall<T>> start) : IDisposable
    {
        private readonly Lock _gate = new();
        private bool _disposed;

        public AsyncUnaryCall<T> Last { get; private set; } = start();

        public async Task<bool> TryAgainAsync(CallRetry retry, CancellationToken cancellationToken)
        {
            try
            {
                await retry.WaitAsync(cancellationToken);
                lock (_gate)
                {
                    ObjectDisposedException.ThrowIf(_disposed, this);
                    Last.Dispose();
                    Last = start();
                    return true;
                }
            }
            catch (OperationCanceledException e)
            {
                throw new RpcException(new Status(StatusCode.Cancelled, "the call was cancelled", e));
            }
            catch (Exception e) when (e is ObjectDisposedException or SwarmException)
            {
                // The call or its connection was closed, or the node of this client has stopped.
                return false;
            }
        }

        public async Task<Metadata> GetHeadersAsync(Task<T> response)
        {
            try
            {
                await response;
                return await Last.ResponseHeadersAsync;
            }
            catch (Exception)
            {
                // The response contains the error. The caller may never read the headers.
                return Metadata.Empty;
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _disposed = true;
                Last.Dispose();
            }
        }
    }
}
