// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Swarm.Client.Tests.Backup;

/// <summary>Interrupts a stream after a number of messages.</summary>
/// <param name="messages">The number of messages before the interruption.</param>
/// <param name="quietly">True to make the stream appear to complete normally; false to drop the connection.</param>
/// <param name="streams">The number of streams to interrupt.</param>
internal sealed class InterruptingInterceptor(int messages, bool quietly = false, int streams = int.MaxValue) : Interceptor
{
    private int _streams;
    private int _laterCalls;
    private IDisposable? _unnoticed;

    /// <summary>Gets whether the server notices a lost request stream only after the next attempt.</summary>
    public bool IsNoticedLate { get; init; }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        TRequest request,
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncServerStreamingCallContinuation<TRequest, TResponse> continuation
    )
    {
        AsyncServerStreamingCall<TResponse> call = continuation(request, context);
        return new AsyncServerStreamingCall<TResponse>(
            new CutReader<TResponse>(call.ResponseStream, NextLimit(), quietly),
            call.ResponseHeadersAsync,
            call.GetStatus,
            call.GetTrailers,
            call.Dispose
        );
    }

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        ClientInterceptorContext<TRequest, TResponse> context,
        AsyncClientStreamingCallContinuation<TRequest, TResponse> continuation
    )
    {
        if (_streams >= streams)
        {
            if (++_laterCalls == 2)
            {
                _unnoticed?.Dispose();
            }

            return continuation(context);
        }

        AsyncClientStreamingCall<TRequest, TResponse> call = continuation(context);

        var lost = new TaskCompletionSource<TResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
        Action close = IsNoticedLate ? () => _unnoticed = call : call.Dispose;
        var requests = new CutWriter<TRequest>(call.RequestStream, NextLimit(), () => lost.SetException(Lost()));

        // The server may also respond before the interruption.
        Task<TResponse> response = Task.WhenAny(lost.Task, call.ResponseAsync).Unwrap();
        return new AsyncClientStreamingCall<TRequest, TResponse>(
            requests,
            response,
            call.ResponseHeadersAsync,
            call.GetStatus,
            call.GetTrailers,
            close
        );
    }

    private int NextLimit() => _streams++ < streams ? messages : int.MaxValue;

    private static RpcException Lost() => new(new Status(StatusCode.Unavailable, "the connection was lost"));

    private sealed class CutReader<T>(IAsyncStreamReader<T> inner, int left, bool quietly) : IAsyncStreamReader<T>
    {
        private int _left = left;

        public T Current => inner.Current;

        public Task<bool> MoveNext(CancellationToken cancellationToken)
        {
            if (_left-- > 0)
            {
                return inner.MoveNext(cancellationToken);
            }

            return quietly ? Task.FromResult(false) : Task.FromException<bool>(Lost());
        }
    }

    private sealed class CutWriter<T>(IClientStreamWriter<T> inner, int left, Action cut) : IClientStreamWriter<T>
    {
        private int _left = left;

        public WriteOptions? WriteOptions
        {
            get => inner.WriteOptions;
            set => inner.WriteOptions = value;
        }

        public Task WriteAsync(T message)
        {
            if (_left-- > 0)
            {
                return inner.WriteAsync(message);
            }

            cut();
            return Task.FromException(Lost());
        }

        public Task CompleteAsync() => inner.CompleteAsync();
    }
}
