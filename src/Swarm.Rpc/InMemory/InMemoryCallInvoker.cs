// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;

namespace Swarm.Rpc.InMemory;

/// <summary>The call invoker for generated clients.</summary>
internal sealed class InMemoryCallInvoker(InMemoryNetworkOptions options, Mailbox mailbox, Func<InMemoryLink> link) : CallInvoker
{
    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions callOptions, TRequest request)
    {
        if (SynchronizationContext.Current is Mailbox here)
        {
            throw new InvalidOperationException($"mailbox '{here.Name}': a mailbox must not block. Use the asynchronous call.");
        }

        return AsyncUnaryCall(method, host, callOptions, request).ResponseAsync.GetAwaiter().GetResult();
    }

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions callOptions, TRequest request)
    {
        ClientCall call = Begin(method, callOptions);
        Task<TResponse> response = SendOneAsync(call, method, request);
        return new AsyncUnaryCall<TResponse>(response, call.Headers, () => call.Status, () => call.Trailers, call.Dispose);
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions callOptions, TRequest request)
    {
        ClientCall call = Begin(method, callOptions);
        Post(call, method, request);
        return new AsyncServerStreamingCall<TResponse>(
            new InboxReader<TResponse>(call.Inbox, method.ResponseMarshaller), call.Headers, () => call.Status, () => call.Trailers, call.Dispose);
    }

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions callOptions)
    {
        ClientCall call = Begin(method, callOptions);
        return new AsyncClientStreamingCall<TRequest, TResponse>(
            new Writer<TRequest>(call, method.RequestMarshaller, options.MaxMessageSize),
            ReadResponseAsync(call, method.ResponseMarshaller),
            call.Headers,
            () => call.Status,
            () => call.Trailers,
            call.Dispose);
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions callOptions)
    {
        ClientCall call = Begin(method, callOptions);
        return new AsyncDuplexStreamingCall<TRequest, TResponse>(
            new Writer<TRequest>(call, method.RequestMarshaller, options.MaxMessageSize),
            new InboxReader<TResponse>(call.Inbox, method.ResponseMarshaller),
            call.Headers,
            () => call.Status,
            () => call.Trailers,
            call.Dispose);
    }

    private ClientCall Begin<TRequest, TResponse>(Method<TRequest, TResponse> method, CallOptions callOptions)
        where TRequest : class
        where TResponse : class =>
        new(link(), mailbox, options, method.FullName, callOptions);

    private Task<TResponse> SendOneAsync<TRequest, TResponse>(ClientCall call, Method<TRequest, TResponse> method, TRequest request)
        where TRequest : class
        where TResponse : class
    {
        Post(call, method, request);
        return ReadResponseAsync(call, method.ResponseMarshaller);
    }

    // The window always has space for the first message, so this does not wait. If the call has already failed, its status contains the
    // error.
    private void Post<TRequest, TResponse>(ClientCall call, Method<TRequest, TResponse> method, TRequest request)
        where TRequest : class
        where TResponse : class
    {
        Task sent = call.WriteAsync(Marshalling.Write(method.RequestMarshaller, request, options.MaxMessageSize));
        _ = sent.Exception;
        call.Complete();
    }

    private static async Task<T> ReadResponseAsync<T>(ClientCall call, Marshaller<T> marshaller)
    {
        byte[] bytes = await call.Inbox.ReadAsync()
            ?? throw new RpcException(new Status(StatusCode.Internal, "the server ended the call without a response"));

        // The response is valid only if the status at the end is OK.
        await call.Inbox.ReadAsync();
        return Marshalling.Read(marshaller, bytes);
    }

    private sealed class Writer<T>(ClientCall call, Marshaller<T> marshaller, int maxSize) : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => call.WriteAsync(Marshalling.Write(marshaller, message, maxSize));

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
