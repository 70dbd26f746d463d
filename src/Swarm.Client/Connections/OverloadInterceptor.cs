// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Client;

/// <summary>
/// Passes calls through their method's <see cref="OverloadBackoff"/>. A rejected call had no effect, so any method can be retried.
/// Thread-safe.
/// </summary>
internal sealed class OverloadInterceptor(TimeProvider time) : Interceptor
{
    private readonly ConcurrentDictionary<string, OverloadBackoff> _methods = new(StringComparer.Ordinal);

    public OverloadBackoff GetBackoff(string method) => _methods.GetOrAdd(method, static (_, time) => new OverloadBackoff(time), time);

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation
    )
    {
        var attempts = new Attempts<AsyncUnaryCall<TResponse>>(() => continuation(request, context));
        Task<TResponse> response = GetBackoff(context.Method.FullName).RunAsync(() => attempts.Start().ResponseAsync, context.Options);
        return new AsyncUnaryCall<TResponse>(
            response,
            attempts.GetHeadersAsync(response, static call => call.ResponseHeadersAsync),
            () => attempts.Last?.GetStatus() ?? GetStatus(response),
            () => attempts.Last?.GetTrailers() ?? [],
            attempts.Dispose
        );
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
    )
    {
        // A rejection comes before the first message. A write, such as an image pull, can take minutes to send that.
        if (!Failover.IsRead(context.Method, context.Options))
        {
            return continuation(request, context);
        }

        var attempts = new Attempts<AsyncServerStreamingCall<TResponse>>(() => continuation(request, context));
        Task<bool> first = GetBackoff(context.Method.FullName)
            .RunAsync(() => attempts.Start().ResponseStream.MoveNext(CancellationToken.None), context.Options);
        return new AsyncServerStreamingCall<TResponse>(
            new Reader<TResponse>(attempts, first),
            attempts.GetHeadersAsync(first, static call => call.ResponseHeadersAsync),
            () => attempts.Last?.GetStatus() ?? GetStatus(first),
            () => attempts.Last?.GetTrailers() ?? [],
            attempts.Dispose
        );
    }

    private static Status GetStatus(Task unsent) =>
        (unsent.Exception?.InnerException as RpcException)?.Status ?? throw new InvalidOperationException("The call has not completed.");

    private sealed class Attempts<TCall>(Func<TCall> start) : IDisposable
        where TCall : class, IDisposable
    {
        private readonly Lock _gate = new();
        private bool _disposed;

        public TCall? Last { get; private set; }

        public TCall Start()
        {
            lock (_gate)
            {
                if (_disposed)
                {
                    throw new RpcException(new Status(StatusCode.Cancelled, "the caller disposed the call"));
                }

                Last?.Dispose();
                Last = start();
                return Last;
            }
        }

        // Errors surface through the response. The caller may never read the headers, or even the response.
        public async Task<Metadata> GetHeadersAsync(Task response, Func<TCall, Task<Metadata>> select)
        {
            await Task.WhenAny(response);

            // Reading the exception marks it as observed.
            _ = response.Exception;
            try
            {
                return response.IsCompletedSuccessfully ? await select(Last!) : Metadata.Empty;
            }
            catch (Exception e) when (e is RpcException or ObjectDisposedException)
            {
                return Metadata.Empty;
            }
        }

        public void Dispose()
        {
            lock (_gate)
            {
                _disposed = true;
                Last?.Dispose();
            }
        }
    }

    private sealed class Reader<T>(Attempts<AsyncServerStreamingCall<T>> attempts, Task<bool> first) : IAsyncStreamReader<T>
    {
        private bool _hasReadFirst;

        public T Current => attempts.Last!.ResponseStream.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            _hasReadFirst ? attempts.Last!.ResponseStream.MoveNext(cancellationToken) : ReadFirstAsync(cancellationToken);

        private async Task<bool> ReadFirstAsync(CancellationToken cancellationToken)
        {
            using CancellationTokenRegistration cancellation = cancellationToken.Register(attempts.Dispose);
            bool hasMessage = await first;
            _hasReadFirst = true;
            return hasMessage;
        }
    }
}
