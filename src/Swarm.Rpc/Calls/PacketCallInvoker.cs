// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>The call invoker that generated clients use for in-memory and link calls.</summary>
/// <param name="begin">Starts a call.</param>
/// <param name="maxMessageSize">The maximum size of a request, in bytes.</param>
/// <param name="passesObjects">True to skip serialization for <see cref="DirectRequests"/>.</param>
internal sealed class PacketCallInvoker(Func<IMethod, CallOptions, ClientCall> begin, int maxMessageSize, bool passesObjects) : CallInvoker
{
    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions callOptions,
        TRequest request
    )
    {
        if (SynchronizationContext.Current is Mailbox here)
        {
            throw new InvalidOperationException($"mailbox '{here.Name}': a mailbox must not block. Use the asynchronous call.");
        }

        return AsyncUnaryCall(method, host, callOptions, request).ResponseAsync.GetAwaiter().GetResult();
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions callOptions,
        TRequest request
    )
    {
        ClientCall call = begin(method, callOptions);
        Task<TResponse> response = SendOneAsync(call, method, request, callOptions);
        return new AsyncUnaryCall<TResponse>(response, call.Headers, () => call.Status, () => call.Trailers, call.Dispose);
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions callOptions,
        TRequest request
    )
    {
        ClientCall call = begin(method, callOptions);
        Post(call, method, request, callOptions);
        return new AsyncServerStreamingCall<TResponse>(
            new InboxReader<TResponse>(call.Inbox, method.ResponseMarshaller),
            call.Headers,
            () => call.Status,
            () => call.Trailers,
            call.Dispose
        );
    }

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions callOptions
    )
    {
        ClientCall call = begin(method, callOptions);
        return new AsyncClientStreamingCall<TRequest, TResponse>(
            new Writer<TRequest>(call, method.RequestMarshaller, maxMessageSize),
            ReadResponseAsync(call, method.ResponseMarshaller),
            call.Headers,
            () => call.Status,
            () => call.Trailers,
            call.Dispose
        );
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        string? host,
        CallOptions callOptions
    )
    {
        ClientCall call = begin(method, callOptions);
        return new AsyncDuplexStreamingCall<TRequest, TResponse>(
            new Writer<TRequest>(call, method.RequestMarshaller, maxMessageSize),
            new InboxReader<TResponse>(call.Inbox, method.ResponseMarshaller),
            call.Headers,
            () => call.Status,
            () => call.Trailers,
            call.Dispose
        );
    }

    private Task<TResponse> SendOneAsync<TRequest, TResponse>(
        ClientCall call,
        Method<TRequest, TResponse> method,
        TRequest request,
        CallOptions callOptions
    )
        where TRequest : class
        where TResponse : class
    {
        Post(call, method, request, callOptions);
        return ReadResponseAsync(call, method.ResponseMarshaller);
    }

    // The window always has space for the first message, so this does not wait. If the call has already failed, its status contains the
    // error.
    private void Post<TRequest, TResponse>(ClientCall call, Method<TRequest, TResponse> method, TRequest request, CallOptions callOptions)
        where TRequest : class
        where TResponse : class
    {
        bool asObject = passesObjects && DirectRequests.IsSet(callOptions);
        Task sent = call.WriteAsync(Packet.Of(request, method.RequestMarshaller, maxMessageSize, asObject));
        _ = sent.Exception;
        call.Complete();
    }

    private static async Task<T> ReadResponseAsync<T>(ClientCall call, Marshaller<T> marshaller)
    {
        Packet response = await call.Inbox.ReadAsync()
            ?? throw new RpcException(new Status(StatusCode.Internal, "the server completed the call without a response"));

        // The response is valid only if the final status is OK.
        await call.Inbox.ReadAsync();
        return response.Open(marshaller);
    }

    private sealed class Writer<T>(ClientCall call, Marshaller<T> marshaller, int maxMessageSize) : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => call.WriteAsync(Packet.Of(message, marshaller, maxMessageSize, asObject: false));

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return WriteAsync(message);
        }

        public Task CompleteAsync()
        {
            call.Complete();
            return Task.CompletedTask;
        }
    }
}
