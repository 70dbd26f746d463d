// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Forwards a single call: finds or waits for the leader and decides whether a failed attempt can be retried. Instances cannot be reused.
/// </summary>
internal sealed class LeaderForwardingCall
{
    private readonly LeaderForwarding _owner;
    private readonly ServerCallContext _context;
    private readonly bool _forwarded;
    private readonly bool _allowDetour;
    private readonly long _startTime;
    private readonly TimeSpan _timeout;

    public LeaderForwardingCall(LeaderForwarding owner, ServerCallContext context)
    {
        _owner = owner;
        _context = context;
        _forwarded = ForwardedIdentity.IsForwarded(context.RequestHeaders);

        // Dispatcher calls skip the detour because agents fail over to another manager themselves. A stopping agent has no time to fail
        // over, so Departure calls may use it.
        _allowDetour =
            !_forwarded
            && !ForwardedIdentity.IsDetour(context.RequestHeaders)
            && !context.Method.StartsWith("/docker.swarmkit.v1.Dispatcher/", StringComparison.Ordinal);
        _startTime = owner.Time.GetTimestamp();
        _timeout = LeaderForwardingOptions.LeaderWaitTimeout;
        if (context.Deadline != DateTime.MaxValue)
        {
            // Time out before the deadline so that the caller still gets a meaningful error.
            TimeSpan left = (context.Deadline.ToUniversalTime() - owner.Time.GetUtcNow().UtcDateTime) * 0.9;
            _timeout = left < _timeout ? left : _timeout;
        }
    }

    private enum ErrorAction
    {
        /// <summary>Return this result to the caller.</summary>
        Return,

        /// <summary>Retry, because the call is idempotent or the leader did not execute it.</summary>
        Retry,

        /// <summary>No response arrived, but the leader may have executed the call.</summary>
        Unknown,
    }

    private TimeSpan RemainingTime => _timeout - _owner.Time.GetElapsedTime(_startTime);

    /// <summary>Returns the route to the leader, waiting for one if necessary.</summary>
    private async Task<LeaderRoute> RouteAsync()
    {
        while (true)
        {
            var change = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            TimeSpan left = RemainingTime;
            LeaderRoute? route = _owner.GetRoute(out LeaderState state, left > TimeSpan.Zero ? change : null, _allowDetour);
            if (_forwarded && route is not { IsLocal: true } && !state.IsCatchingUp)
            {
                _owner.RemoveWaiter(change);

                // The manager that forwarded this call will find the new leader itself. Forwarding again could create a loop.
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"{SwarmKitTexts.SecondRedirect}: {ForwardedIdentity.RedirectedFrom(_context.RequestHeaders)}"
                );
            }

            if (route is not null)
            {
                return route;
            }

            if (left <= TimeSpan.Zero)
            {
                throw _owner.CreateNoLeaderError();
            }

            await _owner.WaitAsync(change, left, _context.CancellationToken);
        }
    }

    /// <summary>Waits for a leader just long enough for a normal election to finish.</summary>
    /// <returns>The time when the leader was lost, or null if there is a leader.</returns>
    private async Task<DateTimeOffset?> GetLeaderLostTimeAsync()
    {
        while (true)
        {
            var change = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (_owner.GetRoute(out _, change, _allowDetour) is not null || _owner.NoLeaderSince is not { } since)
            {
                return null;
            }

            TimeSpan left = LeaderForwardingOptions.StaleReadDelay - (_owner.Time.GetUtcNow() - since);
            if (left <= TimeSpan.Zero)
            {
                _owner.RemoveWaiter(change);
                return since;
            }

            await _owner.WaitAsync(change, left, _context.CancellationToken);
        }
    }

    /// <summary>Waits until the retry delay elapses or the leader changes.</summary>
    /// <param name="failure">The error from the last attempt, wrapped and thrown if time has run out.</param>
    private async Task WaitBeforeRetryAsync(Exception failure)
    {
        TimeSpan left = RemainingTime;
        if (left <= TimeSpan.Zero)
        {
            throw failure is RpcException unsent && RpcErrors.Classify(unsent) == CallFailure.NotSent
                ? new SwarmException(
                    SwarmErrorCode.Unavailable,
                    $"the leader cannot be reached: {RpcErrors.ToSwarmException(unsent).Message}",
                    unsent
                )
                : _owner.CreateNoLeaderError(failure);
        }

        var change = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _owner.AddWaiter(change);
        TimeSpan pause = _owner.Options.RetryDelay;
        await _owner.WaitAsync(change, pause < left ? pause : left, _context.CancellationToken);
    }

    private CallOptions Options(LeaderRoute route, CancellationToken attempt)
    {
        Metadata headers = ForwardedHeaders.ForRequest(_context);
        if (route.IsDetour)
        {
            ForwardedIdentity.MarkAsDetour(headers);
        }

        return new CallOptions(headers, _context.Deadline == DateTime.MaxValue ? null : _context.Deadline, attempt);
    }

    private ErrorAction ClassifyError(Exception error, LeaderRoute route, bool isIdempotent)
    {
        if (_context.CancellationToken.IsCancellationRequested)
        {
            return ErrorAction.Return;
        }

        if (route.IsLocal)
        {
            return error is SwarmException { Code: SwarmErrorCode.NotLeader } && !_forwarded ? ErrorAction.Retry : ErrorAction.Return;
        }

        if (error is ObjectDisposedException)
        {
            // The connection was closed before the call started.
            return ErrorAction.Retry;
        }

        if (error is not RpcException failure)
        {
            return ErrorAction.Return;
        }

        CallFailure outcome = RpcErrors.Classify(failure);
        SwarmErrorCode code = RpcErrors.ToSwarmException(failure).Code;
        if (
            outcome == CallFailure.NotSent
            || code == SwarmErrorCode.NotLeader
            || SwarmKitTexts.IsSecondRedirect(code, failure.Status.Detail)
        )
        {
            return ErrorAction.Retry;
        }

        bool isLost =
            WasConnectionLost(failure) || (failure.StatusCode == StatusCode.Cancelled && route.StreamsCanceled.IsCancellationRequested);
        if (outcome == CallFailure.Rejected || !isLost)
        {
            return ErrorAction.Return;
        }

        return isIdempotent ? ErrorAction.Retry : ErrorAction.Unknown;
    }

    // When a probe replaces the connection, gRPC reports its open calls as canceled, without the trailer that a manager would send.
    private static bool WasConnectionLost(RpcException error) =>
        RpcErrors.IsTransportError(error)
        || (error.StatusCode == StatusCode.Cancelled && error.Trailers.Get(RpcErrors.CodeTrailer) is null);

    /// <summary>Translates an error from the leader into the error returned to the caller.</summary>
    private RpcException ToCallError(RpcException error)
    {
        if (
            error.StatusCode == StatusCode.Unimplemented
            && error.Trailers.Get(RpcErrors.CodeTrailer) is null
            && !MethodPolicy.BuiltIn.ContainsKey(_context.Method)
        )
        {
            string message = $"the leader does not serve {_context.Method}. Add its feature to every manager";
            return RpcErrors.ToRpcException(new SwarmException(SwarmErrorCode.Unimplemented, message));
        }

        // If the leader has rejected this manager, the caller must not think that its own node was removed.
        SwarmErrorCode code = RpcErrors.ToErrorCode(error.StatusCode);
        return
            RpcErrors.IsNodeRemovedError(code, error.Status.Detail)
            && !RpcErrors.IsNodeRemovedError(code, error.Status.Detail, _context.GetCaller().NodeId)
            ? RpcErrors.ToRpcException(
                new SwarmException(SwarmErrorCode.Unavailable, "this manager is no longer in the cluster. Try another manager")
            )
            : new(new Status(error.StatusCode, error.Status.Detail), ForwardedHeaders.ForResponse(error.Trailers));
    }

    private void CopyTrailers(Metadata trailers) => ForwardedHeaders.Copy(trailers, _context.ResponseTrailers);

    public async Task<TResponse> UnaryAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        TRequest request,
        UnaryServerMethod<TRequest, TResponse> handler
    )
        where TRequest : class
        where TResponse : class
    {
        bool allowsStaleReads = !_forwarded && IsRead(method) && StaleReads.IsAccepted(_context.RequestHeaders);
        bool mayBeApplied = false;
        while (true)
        {
            if (allowsStaleReads && await GetLeaderLostTimeAsync() is { } since)
            {
                StaleReads.MarkStale(_context, since);
                return await handler(request, _context);
            }

            LeaderRoute route = await RouteAsync();
            Exception failure;
            try
            {
                return route.IsLocal ? await handler(request, _context) : await ForwardAsync(method, request, route);
            }
            catch (Exception e) when (e is RpcException or SwarmException or ObjectDisposedException)
            {
                // An overload error promises that the call had no effect, which an earlier, interrupted attempt may have had.
                ErrorAction action = mayBeApplied && IsOverload(e) ? ErrorAction.Unknown : ClassifyError(e, route, IsIdempotent(method));
                mayBeApplied |= !IsRead(method) && ClassifyError(e, route, isIdempotent: false) == ErrorAction.Unknown;
                switch (action)
                {
                    case ErrorAction.Unknown:
                        throw new SwarmException(
                            SwarmErrorCode.OutcomeUnknown,
                            "the connection to the leader was lost during this call. The request may or may not have been executed. "
                                + "Check the state before retrying",
                            e
                        );
                    case ErrorAction.Return when e is RpcException answer && !route.IsLocal:
                        throw ToCallError(answer);
                    case ErrorAction.Return:
                        throw;
                    default:
                        failure = e;
                        break;
                }
            }

            await WaitBeforeRetryAsync(failure);
        }
    }

    private async Task<TResponse> ForwardAsync<TRequest, TResponse>(Method<TRequest, TResponse> method, TRequest request, LeaderRoute route)
        where TRequest : class
        where TResponse : class
    {
        // Idempotent calls switch to a new leader immediately. Other calls give the former leader time to report the outcome.
        CancellationToken abandon = IsIdempotent(method) ? route.StreamsCanceled : route.CallsCanceled;
        using var attempt = CancellationTokenSource.CreateLinkedTokenSource(_context.CancellationToken, abandon);
        using ITimer slow = _owner.Time.CreateTimer(
            static route => ((LeaderRoute)route!).Probe(),
            route,
            LeaderForwardingOptions.SlowCallThreshold,
            Timeout.InfiniteTimeSpan
        );
        using AsyncUnaryCall<TResponse> call = route.Invoker.AsyncUnaryCall(method, null, Options(route, attempt.Token), request);
        TResponse response = await call.ResponseAsync;
        Metadata headers = ForwardedHeaders.ForResponse(await call.ResponseHeadersAsync);
        if (headers.Count > 0)
        {
            await _context.WriteResponseHeadersAsync(headers);
        }

        CopyTrailers(call.GetTrailers());
        return response;
    }

    private static bool IsOverload(Exception error) =>
        (error is RpcException answer ? RpcErrors.ToSwarmException(answer) : error) is SwarmException { Reason: LoadShedding.Reason };

    private bool IsRead(IMethod method) => _owner.GetPolicy(method.FullName).IsRead;

    /// <summary>Determines whether a method is safe to run twice, as reads and status reports are.</summary>
    private bool IsIdempotent(IMethod method) => IsRead(method) || _owner.GetPolicy(method.FullName).IsIdempotent;

    private const string LeadershipLost = "the connection was closed because the cluster leader changed";

    /// <summary>Set once any part of the response has been sent, after which the call cannot be retried.</summary>
    private bool _hasResponded;

    public Task ServerStreamingAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        TRequest request,
        IServerStreamWriter<TResponse> responses,
        ServerStreamingServerMethod<TRequest, TResponse> handler
    )
        where TRequest : class
        where TResponse : class
    {
        return StreamAsync<TRequest, bool>(requests: null, RunHereAsync, RunOnLeaderAsync);

        async Task<bool> RunHereAsync(ServerCallContext context)
        {
            await handler(request, new ResponseWriter<TResponse>(this, responses), context);
            return true;
        }

        async Task<bool> RunOnLeaderAsync(CallInvoker leader, CallOptions options)
        {
            using AsyncServerStreamingCall<TResponse> call = leader.AsyncServerStreamingCall(method, null, options, request);
            await RelayAsync(call.ResponseStream, call.ResponseHeadersAsync, responses);
            CopyTrailers(call.GetTrailers());
            return true;
        }
    }

    /// <summary>Opens a session on this manager once a leader is known, or forwards the session if the leader runs SwarmKit.</summary>
    public async Task SessionAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        TRequest request,
        IServerStreamWriter<TResponse> responses,
        ServerStreamingServerMethod<TRequest, TResponse> handler
    )
        where TRequest : class
        where TResponse : class
    {
        if (_owner.Detour is not null)
        {
            // Waiting for a leader would use up the time that the node has to find another manager before it is marked DOWN.
            throw new SwarmException(SwarmErrorCode.Unavailable, "this manager is cut off from the leader. Try another manager");
        }

        while (await RouteAsync() is { ServesAllNodes: false } && _owner.ServesSessionOf(_context))
        {
            try
            {
                await handler(request, new ResponseWriter<TResponse>(this, responses), _context);
                return;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.NotLeader && !_hasResponded)
            {
                await WaitBeforeRetryAsync(e);
            }
        }

        await ServerStreamingAsync(method, request, responses, handler);
    }

    /// <summary>Serves a watch from local state, or through the detour while this manager is cut off from the leader.</summary>
    public async Task WatchAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        TRequest request,
        IServerStreamWriter<TResponse> responses,
        ServerStreamingServerMethod<TRequest, TResponse> handler
    )
        where TRequest : class
        where TResponse : class
    {
        CancellationToken cutOff = _owner.NextDetour;
        if (_allowDetour && _owner.Detour is not null)
        {
            await ServerStreamingAsync(method, request, responses, handler);
            return;
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(_context.CancellationToken, cutOff);
        try
        {
            await handler(request, responses, new LeaderBoundContext(_context, end.Token));
        }
        catch (OperationCanceledException e) when (cutOff.IsCancellationRequested)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "this manager is cut off from the leader. Resume the watch", e);
        }
    }

    public Task<TResponse> ClientStreamingAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        IAsyncStreamReader<TRequest> requests,
        ClientStreamingServerMethod<TRequest, TResponse> handler
    )
        where TRequest : class
        where TResponse : class
    {
        var source = new ForwardedRequests<TRequest>(requests, _context.CancellationToken);
        return StreamAsync(source, RunHereAsync, RunOnLeaderAsync);

        Task<TResponse> RunHereAsync(ServerCallContext context) => handler(source.ToReader(), context);

        async Task<TResponse> RunOnLeaderAsync(CallInvoker leader, CallOptions options)
        {
            using AsyncClientStreamingCall<TRequest, TResponse> call = leader.AsyncClientStreamingCall(method, null, options);
            _ = source.SendToAsync(call.RequestStream, options.CancellationToken);
            TResponse response = await call.ResponseAsync;
            await ForwardHeadersAsync(call.ResponseHeadersAsync);
            CopyTrailers(call.GetTrailers());
            return response;
        }
    }

    public Task DuplexStreamingAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method,
        IAsyncStreamReader<TRequest> requests,
        IServerStreamWriter<TResponse> responses,
        DuplexStreamingServerMethod<TRequest, TResponse> handler
    )
        where TRequest : class
        where TResponse : class
    {
        var source = new ForwardedRequests<TRequest>(requests, _context.CancellationToken);
        return StreamAsync(source, RunHereAsync, RunOnLeaderAsync);

        async Task<bool> RunHereAsync(ServerCallContext context)
        {
            await handler(source.ToReader(), responses, context);
            return true;
        }

        async Task<bool> RunOnLeaderAsync(CallInvoker leader, CallOptions options)
        {
            using AsyncDuplexStreamingCall<TRequest, TResponse> call = leader.AsyncDuplexStreamingCall(method, null, options);
            _ = source.SendToAsync(call.RequestStream, options.CancellationToken);
            await RelayAsync(call.ResponseStream, call.ResponseHeadersAsync, responses);
            CopyTrailers(call.GetTrailers());
            return true;
        }
    }

    // The requests argument is null for calls without a request stream.
    private async Task<T> StreamAsync<TRequest, T>(
        ForwardedRequests<TRequest>? requests,
        Func<ServerCallContext, Task<T>> runHere,
        Func<CallInvoker, CallOptions, Task<T>> runOnLeader
    )
        where TRequest : class
    {
        while (true)
        {
            LeaderRoute route = await RouteAsync();
            Exception failure;
            var attempt = CancellationTokenSource.CreateLinkedTokenSource(_context.CancellationToken, route.StreamsCanceled);
            try
            {
                return route.IsLocal
                    ? await runHere(new LeaderBoundContext(_context, attempt.Token))
                    : await runOnLeader(route.Invoker, Options(route, attempt.Token));
            }
            catch (Exception e) when (e is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException)
            {
                // A local handler may already have processed streamed requests, so they must not be replayed.
                bool canRestart = !_hasResponded && (requests is null || (!route.IsLocal && requests.CanRestart));
                failure =
                    canRestart && ClassifyError(e, route, isIdempotent: false) == ErrorAction.Retry ? e : throw ConvertError(e, route);
            }
            finally
            {
                // Stop any tasks that are still copying messages.
                attempt.Cancel();
                attempt.Dispose();
            }

            await WaitBeforeRetryAsync(failure);
        }
    }

    private Exception ConvertError(Exception error, LeaderRoute route)
    {
        if (_context.CancellationToken.IsCancellationRequested)
        {
            return new RpcException(new Status(StatusCode.Cancelled, "the call was canceled"));
        }

        bool isGivenUp =
            error is OperationCanceledException or ObjectDisposedException or RpcException { StatusCode: StatusCode.Cancelled };
        if (isGivenUp && route.StreamsCanceled.IsCancellationRequested)
        {
            return new SwarmException(SwarmErrorCode.Unavailable, LeadershipLost, error);
        }

        if (error is not RpcException failure || route.IsLocal)
        {
            return error;
        }

        if (WasConnectionLost(failure))
        {
            return new SwarmException(
                SwarmErrorCode.Unavailable,
                $"the connection to the leader was lost: {RpcErrors.ToSwarmException(failure).Message}",
                failure
            );
        }

        return ToCallError(failure);
    }

    // Relay one message at a time so that a slow caller applies backpressure to the leader.
    private async Task RelayAsync<T>(IAsyncStreamReader<T> leader, Task<Metadata> headers, IServerStreamWriter<T> origin)
    {
        Task started = ForwardHeadersAsync(headers);
        try
        {
            while (await leader.MoveNext(CancellationToken.None))
            {
                await started;
                _hasResponded = true;
                await origin.WriteAsync(leader.Current);
            }
        }
        finally
        {
            await started;
        }
    }

    private async Task ForwardHeadersAsync(Task<Metadata> coming)
    {
        Metadata headers;
        try
        {
            headers = ForwardedHeaders.ForResponse(await coming);
        }
        catch (RpcException)
        {
            // The same error surfaces in the call's result.
            return;
        }

        // If a response contains only trailers, gRPC returns them as headers.
        if (headers.Count > 0 && headers.Get(RpcErrors.CodeTrailer) is null)
        {
            _hasResponded = true;
            await _context.WriteResponseHeadersAsync(headers);
        }
    }

    private sealed class ResponseWriter<T>(LeaderForwardingCall call, IServerStreamWriter<T> origin) : IServerStreamWriter<T>
    {
        public WriteOptions? WriteOptions
        {
            get => origin.WriteOptions;
            set => origin.WriteOptions = value;
        }

        public Task WriteAsync(T message)
        {
            call._hasResponded = true;
            return origin.WriteAsync(message);
        }

        public Task WriteAsync(T message, CancellationToken cancellationToken)
        {
            call._hasResponded = true;
            return origin.WriteAsync(message, cancellationToken);
        }
    }
}
