// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A server interceptor that reauthorizes clients and reserved workers on the leader. Thread-safe.</summary>
/// <remarks>
/// A manager accepts connections before it has replayed its log, so it may not know yet that a client was revoked or a node was
/// reserved. The leader always does.
/// </remarks>
/// <param name="manager">The manager that executes the call.</param>
internal sealed class ClientCheck(SwarmManager manager) : Interceptor
{
    // These calls always run on the leader.
    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        Check(context);
        return continuation(request, context);
    }

    // Broadcasts, task streams and image loads also run on followers, which must catch up before they reject an unknown client.
    public override async Task DuplexStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        DuplexStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        if (!manager.Writer.IsLeading && IsUnknownClient(context.GetCaller(), manager.Writer.Committed))
        {
            await manager.WaitAndReadAsync(context.CancellationToken);
        }

        Check(context);
        await continuation(requestStream, responseStream, context);
    }

    public override Task<TResponse> ClientStreamingServerHandler<TRequest, TResponse>(
        IAsyncStreamReader<TRequest> requestStream,
        ServerCallContext context,
        ClientStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        Check(context);
        return continuation(requestStream, context);
    }

    // Watches also run on followers, whose state may be too stale to include a new client.
    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        if (manager.Writer.IsLeading)
        {
            Check(context);
        }

        return continuation(request, responseStream, context);
    }

    public void Check(ServerCallContext context)
    {
        ICallerIdentity caller = context.GetCaller();
        bool isOpenToReserved = (manager.GetAllowedCallers(context.Method) & (AllowedCallers.ReservedWorker | AllowedCallers.Anyone)) != 0;
        if (!isOpenToReserved && !caller.IsLocal && manager.IsReservedWorker(caller.NodeId))
        {
            throw new SwarmException(SwarmErrorCode.PermissionDenied, $"Permission denied: {context.Method} is closed to reserved nodes");
        }

        if (IsClient(caller) && !IsAllowed(caller, manager.Writer.Committed))
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "Permission denied: this client was revoked, or the cluster does not allow this call from workers"
            );
        }
    }

    private static bool IsClient(ICallerIdentity caller) =>
        caller.Role is CallerRole.Client or CallerRole.ReadOnlyClient or CallerRole.RestrictedClient or CallerRole.SandboxClient;

    private static bool IsUnknownClient(ICallerIdentity caller, StoreView state) =>
        IsClient(caller) && !ClientRecords.Exists(state, caller.NodeId) && state.Get<Node>(caller.NodeId) is null;

    private bool IsAllowed(ICallerIdentity caller, StoreView state)
    {
        if (ClientRecords.Exists(state, caller.NodeId))
        {
            return true;
        }

        if (state.Get<Node>(caller.NodeId) is null)
        {
            return false;
        }

        CallerRole role = manager.GetWorkerClientRole(caller.NodeId);
        return role == CallerRole.Client || role == caller.Role;
    }
}
