// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;

namespace Swarm.Rpc.Internal;

/// <summary>Adds interceptors to a service, regardless of transport.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ServiceInterception
{
    /// <summary>Creates a service definition whose calls pass through interceptors first.</summary>
    /// <param name="interceptors">The interceptors, outermost first.</param>
    public static ServerServiceDefinition With(this ServerServiceDefinition service, params ReadOnlySpan<Interceptor> interceptors)
    {
        ArgumentNullException.ThrowIfNull(service);
        ServerServiceDefinition wrapped = service;
        for (int i = interceptors.Length - 1; i >= 0; i--)
        {
            var binder = new Binder(interceptors[i]);
            wrapped.BindService(binder);
            wrapped = binder.Build();
        }

        return wrapped;
    }

    /// <summary>Creates the interceptors that every server applies: error mapping, then authorization.</summary>
    /// <param name="authorizer">Decides who may call each method.</param>
    /// <param name="getPeer">Returns the identity that the transport verified for a call.</param>
    /// <param name="logger">Logs unexpected exceptions.</param>
    public static Interceptor[] CreateServerInterceptors(
        CallerAuthorizer authorizer,
        Func<ServerCallContext, PeerIdentity> getPeer,
        ILogger logger
    ) => [new ErrorMappingInterceptor(logger), new AuthorizationInterceptor(authorizer, getPeer)];

    private sealed class Binder(Interceptor interceptor) : ServiceBinderBase
    {
        private readonly ServerServiceDefinition.Builder _builder = ServerServiceDefinition.CreateBuilder();

        public ServerServiceDefinition Build() => _builder.Build();

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            UnaryServerMethod<TRequest, TResponse>? handler
        ) => _builder.AddMethod(method, (request, context) => interceptor.UnaryServerHandler(request, context, handler!));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            ClientStreamingServerMethod<TRequest, TResponse>? handler
        ) => _builder.AddMethod(method, (requests, context) => interceptor.ClientStreamingServerHandler(requests, context, handler!));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            ServerStreamingServerMethod<TRequest, TResponse>? handler
        ) =>
            _builder.AddMethod(method, (request, responses, context) =>
                interceptor.ServerStreamingServerHandler(request, responses, context, handler!)
            );

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method,
            DuplexStreamingServerMethod<TRequest, TResponse>? handler
        ) =>
            _builder.AddMethod(method, (requests, responses, context) =>
                interceptor.DuplexStreamingServerHandler(requests, responses, context, handler!)
            );
    }
}
