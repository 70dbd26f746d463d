// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Grpc.Core.Interceptors;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// A server interceptor that passes client API calls through a <see cref="CallQueue"/>, before they are run or forwarded. Calls that
/// sessions, leases and Raft depend on are never limited. Thread-safe.
/// </summary>
internal sealed class CallLimiter : Interceptor
{
    private const AllowedCallers Clients =
        AllowedCallers.Client | AllowedCallers.ReadOnlyClient | AllowedCallers.RestrictedClient | AllowedCallers.SandboxClient;

    private readonly Dictionary<string, CallQueue> _queues = new(StringComparer.Ordinal);
    private readonly IReadOnlyDictionary<string, MethodPolicy> _policies;
    private readonly CallQueue _logFollowers;
    private readonly Func<bool> _hasLeader;

    /// <param name="policies">The policy of every method. A critical method is limited only for clients.</param>
    public CallLimiter(IReadOnlyDictionary<string, MethodPolicy> policies, Func<bool> hasLeader, TimeProvider time)
    {
        _policies = policies;
        _hasLeader = hasLeader;

        // Reads compete for the CPU, so few run at a time. Writes mostly wait for the disk, and share log entries.
        var reads = new CallQueue("read", maxRunning: 16, reserved: 4, maxWaiting: 64, time);
        var writes = new CallQueue("write", maxRunning: 256, reserved: 16, maxWaiting: 256, time);
        var batches = new CallQueue("batch", maxRunning: 16, reserved: 4, maxWaiting: 64, time);
        var downloads = new CallQueue("download", maxRunning: 16, reserved: 4, maxWaiting: 64, time);

        // These stay open, so waiting would not help. Their services accept 1,000, which leaves room for the reserves.
        var watches = new CallQueue("watch", maxRunning: 800, reserved: 8, maxWaiting: 0, time);
        _logFollowers = new CallQueue("follow", maxRunning: 800, reserved: 8, maxWaiting: 0, time);
        foreach ((string method, MethodPolicy policy) in policies)
        {
            // A method of an application's feature could be a long poll, which would hold its place for too long.
            bool isOurs =
                method.StartsWith("/docker.swarmkit.v1.", StringComparison.Ordinal)
                || method.StartsWith("/swarm.ext.v1.", StringComparison.Ordinal);
            if (isOurs && (policy.Callers & Clients) != 0 && !policy.Callers.HasFlag(AllowedCallers.Anyone))
            {
                _queues[method] = Select(method, policy);
            }
        }

        // A policy doesn't say how long a stream stays open, so our own streams are listed by name.
        CallQueue Select(string method, MethodPolicy policy) =>
            method[(method.LastIndexOf('/') + 1)..] switch
            {
                _ when policy.IsCritical => batches,
                "Watch" or "Read" => watches,
                "SubscribeLogs" or "List" => downloads,
                _ when policy.IsRead => reads,
                _ => writes,
            };
    }

    public ServiceCatalog AddTo(ServiceCatalog services) =>
        services.Wrap((methods, allNames) => allNames.Any(_queues.ContainsKey) ? methods.With(this) : methods);

    /// <summary>Returns the error if a remote caller's queue is full, so that the request need not be read; otherwise, null.</summary>
    public SwarmException? RejectIfFull(string callerId, string method) =>
        _queues.GetValueOrDefault(method)?.RejectIfFull(new CallSource(callerId, method));

    public override Task<TResponse> UnaryServerHandler<TRequest, TResponse>(
        TRequest request,
        ServerCallContext context,
        UnaryServerMethod<TRequest, TResponse> continuation
    )
    {
        return FindQueue(request, context) is { } queue ? RunAsync(queue) : continuation(request, context);

        async Task<TResponse> RunAsync(CallQueue queue)
        {
            IDisposable place = await queue.EnterAsync(GetSource(context), context.CancellationToken);
            try
            {
                return await continuation(request, context);
            }
            catch (Exception e) when (IsShed(e))
            {
                queue.OnShed(GetSource(context));
                throw;
            }
            finally
            {
                // Most of a list's cost is in its response, which also takes up memory until the caller has read it.
                context.DisposeAfterResponse(place);
            }
        }
    }

    public override Task ServerStreamingServerHandler<TRequest, TResponse>(
        TRequest request,
        IServerStreamWriter<TResponse> responseStream,
        ServerCallContext context,
        ServerStreamingServerMethod<TRequest, TResponse> continuation
    )
    {
        return FindQueue(request, context) is { } queue ? RunAsync(queue) : continuation(request, responseStream, context);

        async Task RunAsync(CallQueue queue)
        {
            using IDisposable place = await queue.EnterAsync(GetSource(context), context.CancellationToken);
            await continuation(request, responseStream, context);
        }
    }

    private static bool IsShed(Exception error) =>
        error is SwarmException { Reason: LoadShedding.Reason }
        || (error as RpcException)?.Trailers.Get(LoadShedding.RetryTrailer) is not null;

    // The application and the control socket both act as this node, but an operator must get past the application's flood.
    private static CallSource GetSource(ServerCallContext context)
    {
        ICallerIdentity caller = context.GetCaller();
        return new CallSource(caller.IsLocal ? $"local {context.Peer}" : caller.NodeId, context.Method);
    }

    private CallQueue? FindQueue(object request, ServerCallContext context)
    {
        if (request is SubscribeLogsRequest { Options.Follow: true })
        {
            return _logFollowers;
        }

        bool isLongPoll = request is GetSandboxRequest { AfterVersion: > 0 };
        MethodPolicy? policy = _policies.GetValueOrDefault(context.Method);
        bool isCritical = policy?.IsCritical == true && context.GetCaller().Role is CallerRole.Manager or CallerRole.Worker;

        // During an election, calls wait for a leader in a separate bounded queue, and must report that instead of an overload.
        bool waitsForLeader = request is not WatchRequest && !isCritical && !_hasLeader();
        return isLongPoll || isCritical || waitsForLeader ? null : _queues.GetValueOrDefault(context.Method);
    }
}
