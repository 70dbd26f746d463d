// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc;

/// <summary>Maps a listener's method names to packet handlers.</summary>
internal sealed class MethodTable(int maxResponseSize, bool passesObjects) : ServiceBinderBase
{
    private readonly Dictionary<string, Func<ServerCall, ServerContext, Task>> _methods = new(StringComparer.Ordinal);
    private readonly Lock _gate = new();
    private Action<string>? _bindOnFirstCall;

    /// <summary>Gets a method's handler, or null if the method is unknown. Thread-safe.</summary>
    public Func<ServerCall, ServerContext, Task>? Find(string method)
    {
        lock (_gate)
        {
            if (_methods.TryGetValue(method, out Func<ServerCall, ServerContext, Task>? handler))
            {
                return handler;
            }

            _bindOnFirstCall?.Invoke(method);
            return _methods.GetValueOrDefault(method);
        }
    }

    /// <summary>Adds services, wrapping them with authorization and error mapping.</summary>
    public void AddAll(IEnumerable<ServerServiceDefinition> services, CallerAuthorizer authorizer, ILogger logger)
    {
        Interceptor[] interceptors = ServiceInterception.CreateServerInterceptors(
            authorizer,
            static context => ((ServerContext)context).PeerIdentity,
            logger
        );
        if (services is IMethodCatalog catalog)
        {
            _bindOnFirstCall += method => catalog.BindMethod(method)?.With(interceptors).BindService(this);
            return;
        }

        foreach (ServerServiceDefinition service in services)
        {
            service.With(interceptors).BindService(this);
        }
    }

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        UnaryServerMethod<TRequest, TResponse>? handler
    ) => _methods.Add(method.FullName, async (call, context) =>
        {
            TRequest request = await ReadOneAsync(call, method.RequestMarshaller);
            TResponse response = await handler!(request, context);
            await WriteAsync(call, method.ResponseMarshaller, response);
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ClientStreamingServerMethod<TRequest, TResponse>? handler
    ) => _methods.Add(method.FullName, async (call, context) =>
        {
            TResponse response = await handler!(new InboxReader<TRequest>(call.Inbox, method.RequestMarshaller), context);
            await WriteAsync(call, method.ResponseMarshaller, response);
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler
    ) => _methods.Add(method.FullName, async (call, context) =>
        {
            TRequest request = await ReadOneAsync(call, method.RequestMarshaller);
            await handler!(request, new Writer<TResponse>(this, call, method.ResponseMarshaller), context);
        });

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler
    ) =>
        _methods.Add(method.FullName, (call, context) =>
            handler!(
                new InboxReader<TRequest>(call.Inbox, method.RequestMarshaller),
                new Writer<TResponse>(this, call, method.ResponseMarshaller),
                context
            )
        );

    private static async Task<T> ReadOneAsync<T>(ServerCall call, Marshaller<T> marshaller) =>
        await call.Inbox.ReadAsync() is { } request
            ? request.Open(marshaller)
            : throw new RpcException(new Status(StatusCode.Internal, "the request stream closed before a request arrived"));

    private Task WriteAsync<T>(ServerCall call, Marshaller<T> marshaller, T message) =>
        call.WriteAsync(Packet.Of(message, marshaller, maxResponseSize, passesObjects));

    private sealed class Writer<T>(MethodTable table, ServerCall call, Marshaller<T> marshaller) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions { get; set; }

        public Task WriteAsync(T message) => table.WriteAsync(call, marshaller, message);

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return WriteAsync(message);
        }
    }
}
