// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>
/// Retries interrupted unary calls. Writes carry an idempotency key so that the cluster applies them only once. Thread-safe.
/// </summary>
/// <param name="waitsForRestart">True to wait for a manager that went down between two calls of the same operation.</param>
internal sealed class RetryInterceptor(TimeProvider time, bool waitsForRestart) : Interceptor
{
    /// <summary>
    /// The <c>OutcomeUnknown</c> reason used when a retry hits a version conflict. A leader that does not record idempotency keys may have
    /// applied the first attempt.
    /// </summary>
    public const string ChangedReason = "changed-before-retry";

    // Prevents nested retries when one client wraps another's invoker: errors that carry a reason are not retried.
    private const string EndedReason = "retries-ended";

    private const string RetryableHeader = "swarm-retryable";

    // Calls further apart than this are treated as separate operations.
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);

    // The cluster keeps one deduplication receipt per session. Reusing sessions keeps a busy client from evicting the receipts that retries
    // need.
    private readonly ConcurrentStack<Session> _idleSessions = new();
    private long _lastResponse;

    public static CallOptions AllowRetries(CallOptions options) => WithHeader(options, RetryableHeader, "1");

    public static CallOptions MarkAsRead(CallOptions options) => WithHeader(options, Failover.ReadHeader, "1");

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        bool isRead = Failover.IsRead(context.Method, context.Options);
        if (!isRead && !MethodPolicy.Of(context.Method.FullName).AllowsRetries && context.Options.Headers?.Get(RetryableHeader) is null)
        {
            return continuation(request, context);
        }

        Session? session = isRead || context.Options.Headers?.Get(RetryProtocol.KeyHeader) is not null ? null : TakeSession();
        CallOptions options = session is null ? context.Options : WithHeader(context.Options, RetryProtocol.KeyHeader, session.NextKey());
        long started = time.GetTimestamp();
        var call = new Attempts<TResponse>(mayBeApplied =>
            continuation(request, new(context.Method, context.Host, mayBeApplied ? WithAge(options, started) : options))
        );
        Task<TResponse> response = RunInSessionAsync(call, isRead, options, session);
        return new AsyncUnaryCall<TResponse>(
            response,
            call.GetHeadersAsync(response),
            () => call.Last.GetStatus(),
            () => call.Last.GetTrailers(),
            call.Dispose
        );
    }

    private static CallOptions WithHeader(CallOptions options, string name, string value) =>
        options.WithHeaders([.. options.Headers ?? Metadata.Empty, new Metadata.Entry(name, value)]);

    // Returns null if the last attempt's error accurately describes the whole call.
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

    private CallOptions WithAge(CallOptions options, long started) =>
        WithHeader(options, RetryProtocol.AgeHeader, $"{(long)time.GetElapsedTime(started).TotalMilliseconds}");

    private Session TakeSession() => _idleSessions.TryPop(out Session? idle) ? idle : new Session();

    private async Task<T> RunInSessionAsync<T>(Attempts<T> call, bool isRead, CallOptions options, Session? session)
    {
        try
        {
            return await RunAsync(call, isRead, options);
        }
        finally
        {
            if (session is not null)
            {
                _idleSessions.Push(session);
            }
        }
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
                mayBeApplied |= !isRead && CallRetry.IsUnavailable(error) && RpcErrors.Classify(e) == CallFailure.Unknown;
                if (retry.ShouldRetry(error, options.Deadline) && await call.RetryAsync(retry, mayBeApplied, options.CancellationToken))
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

    private sealed class Session
    {
        private readonly string _id = IIdGenerator.Default.NewId();
        private ulong _lastNumber;

        public string NextKey() => RetryProtocol.FormatKey(_id, ++_lastNumber);
    }

    // The argument to start indicates whether an earlier attempt may have been applied.
    private sealed class Attempts<T>(Func<bool, AsyncUnaryCall<T>> start) : IDisposable
    {
        private readonly Lock _gate = new();
        private bool _disposed;

        public AsyncUnaryCall<T> Last { get; private set; } = Start(start, mayBeApplied: false);

        public async Task<bool> RetryAsync(CallRetry retry, bool mayBeApplied, CancellationToken cancellationToken)
        {
            try
            {
                await retry.WaitAsync(cancellationToken);
                lock (_gate)
                {
                    ObjectDisposedException.ThrowIf(_disposed, this);
                    Last.Dispose();
                    Last = Start(start, mayBeApplied);
                    return true;
                }
            }
            catch (OperationCanceledException e)
            {
                throw new RpcException(new Status(StatusCode.Cancelled, "the call was canceled", e));
            }
            catch (Exception e) when (e is ObjectDisposedException or SwarmException)
            {
                // The call or connection was disposed, or this client's node has stopped.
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
                // The error surfaces through the response task. The caller may never read the headers.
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

        // An embedded node's router throws instead of returning a failed call.
        private static AsyncUnaryCall<T> Start(Func<bool, AsyncUnaryCall<T>> start, bool mayBeApplied)
        {
            try
            {
                return start(mayBeApplied);
            }
            catch (SwarmException e) when (e.Reason == RetryProtocol.NodeStartingReason)
            {
                RpcException error = RpcErrors.ToRpcException(e);
                return new(
                    Task.FromException<T>(error),
                    Task.FromResult(Metadata.Empty),
                    () => error.Status,
                    () => error.Trailers,
                    () => { }
                );
            }
        }
    }
}
