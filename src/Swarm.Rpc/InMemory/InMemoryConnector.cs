// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.InMemory;

/// <summary>Opens connections from one host.</summary>
internal sealed class InMemoryConnector(InMemoryNetwork network, LinkEnd end, RpcTrust trust) : IRpcConnector
{
    public IRpcConnection Connect(string address, string serverName) => new Connection(network, end, trust, address, serverName);

    /// <summary>A connection that opens again after each interruption, as a gRPC channel does.</summary>
    private sealed class Connection : IRpcConnection
    {
        private readonly Lock _gate = new();
        private readonly Func<InMemoryLink> _dial;
        private readonly RpcTrust _trust;
        private readonly List<InMemoryLink> _retiredLinks = [];
        private InMemoryLink? _link;
        private int _generation;
        private bool _disposed;

        public Connection(InMemoryNetwork network, LinkEnd end, RpcTrust trust, string address, string serverName)
        {
            _trust = trust;
            _dial = () => InMemoryLink.Open(network, end, trust, address, serverName);
            Invoker = new InMemoryCallInvoker(network.Options, end.Mailbox, Current);
        }

        public CallInvoker Invoker { get; }

        public int Generation
        {
            get
            {
                lock (_gate)
                {
                    RetireOutdatedLink();
                    return _generation;
                }
            }
        }

        public ValueTask DisposeAsync()
        {
            lock (_gate)
            {
                _disposed = true;
                var reason = new SwarmException(SwarmErrorCode.Aborted, "the connection was closed");
                _retiredLinks.ForEach(link => link.Break(reason));
                _link?.Break(reason);
            }

            return ValueTask.CompletedTask;
        }

        private InMemoryLink Current()
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_disposed, typeof(IRpcConnection));
                RetireOutdatedLink();
                if (_link?.ReserveCall() != true)
                {
                    _link = _dial();
                    _link.ReserveCall();
                }

                return _link;
            }
        }

        // Call this with the lock. As with TLS, new calls use the newest certificates, and open calls stay on the old connection.
        private void RetireOutdatedLink()
        {
            if (_link is { IsBroken: false } link && !link.UsesCurrentCertificates(_trust))
            {
                _link = null;
                _generation++;
                _retiredLinks.RemoveAll(static l => l.IsBroken);
                _retiredLinks.Add(link);
                link.CloseWhenDone();
            }
        }
    }
}

/// <summary>The call invoker for generated clients.</summary>
internal sealed class InMemoryCallInvoker(InMemoryNetworkOptions options, Mailbox mailbox, Func<InMemoryLink> link) : CallInvoker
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
        ClientCall call = Begin(method, callOptions);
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
        ClientCall call = Begin(method, callOptions);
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
        ClientCall call = Begin(method, callOptions);
        return new AsyncClientStreamingCall<TRequest, TResponse>(
            new Writer<TRequest>(call, method.RequestMarshaller, options),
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
        ClientCall call = Begin(method, callOptions);
        return new AsyncDuplexStreamingCall<TRequest, TResponse>(
            new Writer<TRequest>(call, method.RequestMarshaller, options),
            new InboxReader<TResponse>(call.Inbox, method.ResponseMarshaller),
            call.Headers,
            () => call.Status,
            () => call.Trailers,
            call.Dispose
        );
    }

    private ClientCall Begin<TRequest, TResponse>(Method<TRequest, TResponse> method, CallOptions callOptions)
        where TRequest : class
        where TResponse : class => new(link(), mailbox, options, method.FullName, callOptions);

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
        bool asObject = options.PassesObjects && DirectRequests.IsSet(callOptions);
        Task sent = call.WriteAsync(Packet.Of(request, method.RequestMarshaller, options.MaxMessageSize, asObject));
        _ = sent.Exception;
        call.Complete();
    }

    private static async Task<T> ReadResponseAsync<T>(ClientCall call, Marshaller<T> marshaller)
    {
        Packet response = await call.Inbox.ReadAsync()
            ?? throw new RpcException(new Status(StatusCode.Internal, "the server ended the call without a response"));

        // The response is valid only if the status at the end is OK.
        await call.Inbox.ReadAsync();
        return response.Open(marshaller);
    }

    private sealed class Writer<T>(ClientCall call, Marshaller<T> marshaller, InMemoryNetworkOptions options) : IClientStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => call.WriteAsync(Packet.Of(message, marshaller, options.MaxMessageSize, asObject: false));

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
