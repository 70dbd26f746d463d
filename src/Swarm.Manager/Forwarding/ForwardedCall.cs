// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// One forwarded call. It finds the leader, or waits for a leader, and decides whether a failed attempt can be repeated. Use an instance
/// for one call only.
/// </summary>
internal sealed partial class ForwardedCall
{
    private const string TwoRedirects = "more than one redirect to leader from";
    private readonly LeaderForwarding _owner;
    private readonly ServerCallContext _context;
    private readonly bool _forwarded;
    private readonly long _startTime;
    private readonly TimeSpan _timeout;

    public ForwardedCall(LeaderForwarding owner, ServerCallContext context)
    {
        _owner = owner;
        _context = context;
        _forwarded = ForwardedIdentity.IsForwarded(context.RequestHeaders);
        _startTime = owner.Time.GetTimestamp();
        _timeout = LeaderForwardingOptions.LeaderWait;
        if (context.Deadline != DateTime.MaxValue)
        {
            // End before the deadline, so that the caller still receives the reason.
            TimeSpan left = (context.Deadline.ToUniversalTime() - owner.Time.GetUtcNow().UtcDateTime) * 0.9;
            _timeout = left < _timeout ? left : _timeout;
        }
    }

    private enum ErrorAction
    {
        /// <summary>Return this result to the caller.</summary>
        Return,

        /// <summary>Try again. The leader did not execute the call, or it is safe to execute the call twice.</summary>
        Retry,

        /// <summary>There is no response, and the leader may have executed the call.</summary>
        Unknown,
    }

    private TimeSpan RemainingTime => _timeout - _owner.Time.GetElapsedTime(_startTime);

    /// <summary>Returns the current leader. Waits if there is none.</summary>
    private async Task<LeaderRoute> RouteAsync()
    {
        while (true)
        {
            var change = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            TimeSpan left = RemainingTime;
            LeaderRoute? route = _owner.GetRoute(out LeaderState state, left > TimeSpan.Zero ? change : null);
            if (_forwarded && route is not { IsLocal: true } && !state.IsCatchingUp)
            {
                // The manager that forwarded this call will find the new leader itself. Forwarding again could create a loop.
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted, $"{TwoRedirects}: {ForwardedIdentity.RedirectedFrom(_context.RequestHeaders)}");
            }

            if (route is not null)
            {
                return route;
            }

            if (left <= TimeSpan.Zero)
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, _owner.DescribeNoLeader());
            }

            await _owner.WaitAsync(change, left, _context.CancellationToken);
        }
    }

    /// <summary>Waits a short time for a leader, as long as an election needs.</summary>
    /// <returns>The time since which there is no leader. Null if there is one.</returns>
    private async Task<DateTimeOffset?> FindLossOfLeaderAsync()
    {
        while (true)
        {
            var change = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (_owner.GetRoute(out _, change) is not null || _owner.NoLeaderSince is not { } since)
            {
                return null;
            }

            TimeSpan left = LeaderForwardingOptions.EarlierStateDelay - (_owner.Time.GetUtcNow() - since);
            if (left <= TimeSpan.Zero)
            {
                _owner.RemoveWaiter(change);
                return since;
            }

            await _owner.WaitAsync(change, left, _context.CancellationToken);
        }
    }

    /// <summary>Waits before the next attempt, for a short time or until the leader changes.</summary>
    /// <param name="failure">The error of the last attempt. Thrown if no time is left.</param>
    private async Task WaitBeforeRetryAsync(Exception failure)
    {
        TimeSpan left = RemainingTime;
        if (left <= TimeSpan.Zero)
        {
            throw failure is RpcException unsent && RpcErrors.WasNotSent(unsent)
                ? new SwarmException(SwarmErrorCode.Unavailable, $"the leader cannot be reached: {RpcErrors.ToSwarmException(unsent).Message}", unsent)
                : new SwarmException(SwarmErrorCode.Unavailable, _owner.DescribeNoLeader(), failure);
        }

        var change = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _owner.AddWaiter(change);
        TimeSpan pause = _owner.Options.RetryDelay;
        await _owner.WaitAsync(change, pause < left ? pause : left, _context.CancellationToken);
    }

    private CallOptions Options(CancellationToken attempt) => new(
        ForwardedHeaders.ForRequest(_context),
        _context.Deadline == DateTime.MaxValue ? null : _context.Deadline,
        attempt);

    private ErrorAction ClassifyError(Exception error, LeaderRoute route, bool isRepeatable)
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

        bool isRejected = RpcErrors.WasNotSent(failure)
            || (!RpcErrors.IsTransportError(failure) && RpcErrors.ToSwarmException(failure).Code == SwarmErrorCode.NotLeader)
            || (failure.StatusCode == StatusCode.ResourceExhausted && failure.Status.Detail.StartsWith(TwoRedirects, StringComparison.Ordinal));
        bool isLost = RpcErrors.IsTransportError(failure) || (failure.StatusCode == StatusCode.Cancelled && route.StreamsEnd.IsCancellationRequested);
        return isRejected || (isLost && isRepeatable) ? ErrorAction.Retry : isLost ? ErrorAction.Unknown : ErrorAction.Return;
    }

    /// <summary>Converts an error of the leader to the error of this call.</summary>
    private static RpcException ToCallError(RpcException error) =>
        new(new Status(error.StatusCode, error.Status.Detail), ForwardedHeaders.ForResponse(error.Trailers));

    private void CopyTrailers(Metadata trailers) => ForwardedHeaders.Copy(trailers, _context.ResponseTrailers);
}
