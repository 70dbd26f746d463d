// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Manager.Internal;

namespace Swarm.Manager;

/// <summary>
/// Wraps a service's methods in a <see cref="LeaderForwardingCall"/>, using each method's marshallers to support any message type. Node
/// sessions are served locally unless the leader is a SwarmKit manager.
/// </summary>
internal sealed class ForwardingBinder(LeaderForwarding owner) : ServiceBinderBase
{
    private readonly ServerServiceDefinition.Builder _builder = ServerServiceDefinition.CreateBuilder();

    public ServerServiceDefinition Build() => _builder.Build();

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        UnaryServerMethod<TRequest, TResponse>? handler
    ) =>
        _builder.AddMethod(method, (request, context) =>
            IsSessionMethod(method) && owner.ServesSessionOf(context)
                ? handler!(request, context)
                : new LeaderForwardingCall(owner, context).UnaryAsync(method, request, handler!)
        );

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ClientStreamingServerMethod<TRequest, TResponse>? handler
    ) =>
        _builder.AddMethod(method, (requests, context) =>
            new LeaderForwardingCall(owner, context).ClientStreamingAsync(method, requests, handler!)
        );

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse>? handler
    ) => _builder.AddMethod(method, Forward(method, handler!));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        DuplexStreamingServerMethod<TRequest, TResponse>? handler
    ) =>
        _builder.AddMethod(method, (requests, responses, context) =>
            new LeaderForwardingCall(owner, context).DuplexStreamingAsync(method, requests, responses, handler!)
        );

    private static bool IsSessionMethod(IMethod method) =>
        method.ServiceName is "docker.swarmkit.v1.Dispatcher" or "swarm.ext.v1.Departure";

    private ServerStreamingServerMethod<TRequest, TResponse> Forward<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        ServerStreamingServerMethod<TRequest, TResponse> handler
    )
        where TRequest : class
        where TResponse : class
    {
        Task ForwardOnceAsync(TRequest request, IServerStreamWriter<TResponse> responses, ServerCallContext context) =>
            new LeaderForwardingCall(owner, context).ServerStreamingAsync(method, request, responses, handler);

        return method switch
        {
            Method<SessionRequest, SessionMessage> => (request, responses, context) =>
                new LeaderForwardingCall(owner, context).SessionAsync(method, request, responses, handler),
            Method<WatchRequest, WatchMessage> => (request, responses, context) =>
                new LeaderForwardingCall(owner, context).WatchAsync(method, request, responses, handler),
            Method<ListenSubscriptionsRequest, SubscriptionMessage> => (request, responses, context) =>
                new SubscriptionRelay(owner, (IServerStreamWriter<SubscriptionMessage>)responses, context).RunAsync(relay =>
                    ForwardOnceAsync(request, (IServerStreamWriter<TResponse>)relay, context)
                ),
            _ when IsSessionMethod(method) => (request, responses, context) =>
                owner.ServesSessionOf(context) ? handler(request, responses, context) : ForwardOnceAsync(request, responses, context),
            _ => ForwardOnceAsync,
        };
    }
}
