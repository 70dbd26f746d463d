// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Retries one method's calls while a manager rejects them as overloaded. Thread-safe.</summary>
/// <remarks>
/// Independent retries would multiply a flood. Instead, rejected calls form a queue that new calls must join. A call leaves the queue when
/// its backoff ends, or when another call completes and frees a place on the manager.
/// </remarks>
/// <param name="time">The clock.</param>
/// <param name="queuesFrom">The number of unfinished calls at which new ones join the queue, even if none was rejected.</param>
internal sealed class OverloadBackoff(TimeProvider time, int queuesFrom = int.MaxValue)
{
    public const int MinBacklog = 64;

    // Holds the whole queue to about 100 retries per second, however long it is.
    private static readonly TimeSpan DelayPerWaiter = TimeSpan.FromMilliseconds(10);

    // Leaves the last attempt time to report the overload rather than a timeout.
    private static readonly TimeSpan DeadlineMargin = TimeSpan.FromSeconds(2);

    private readonly LinkedList<TaskCompletionSource<bool>> _waiting = [];
    private readonly BacklogLimit _limit = new(MinBacklog, time);

    // The timestamp gives each process its own jitter, and keeps simulations deterministic.
    private readonly SeededRandom _random = new((ulong)time.GetTimestamp());
    private TimeSpan _retryDelay;
    private long _waitingSince;

    // Calls that are waiting or in flight.
    private int _calls;

    public Task<T> RunAsync<T>(Func<Task<T>> attempt, CallOptions options)
    {
        if (RejectIfFull() is { } error)
        {
            return Task.FromException<T>(RpcErrors.ToRpcException(error));
        }

        bool mustWait;
        lock (_waiting)
        {
            mustWait = _waiting.Count > 0 || _calls >= queuesFrom;
            _calls++;
        }

        return RetryAsync(attempt, options, mustWait);
    }

    /// <summary>Gets the error for a new call if the backlog is full; otherwise, null.</summary>
    public SwarmException? RejectIfFull()
    {
        lock (_waiting)
        {
            if (_waiting.Count > 0)
            {
                _limit.OnWaited(time.GetElapsedTime(_waitingSince), _calls);
            }

            if (_limit.TryAdd(_calls))
            {
                return null;
            }

            // The backlog from the start of a flood would otherwise wait for so long that its callers leave just as their turn comes.
            if (_waiting.Last is { } newest && _calls > MinBacklog)
            {
                _calls -= newest.Value.TrySetResult(false) ? 1 : 0;
                _waiting.RemoveLast();
            }
        }

        return Shed();
    }

    private static SwarmException Shed()
    {
        const string Message =
            "the manager is overloaded, and too many of this client's requests are waiting for it, so this one was not run. "
            + "Try again later, or send fewer at a time";
        return ToFinalError(LoadShedding.Reject("client", Message));
    }

    // Drops the retry delay, so that a client that wraps this one does not retry again.
    private static SwarmException ToFinalError(SwarmException error) => new(error.Code, error.Message) { Reason = error.Reason };

    private async Task<T> RetryAsync<T>(Func<Task<T>> attempt, CallOptions options, bool mustWait)
    {
        long started = time.GetTimestamp();
        bool isShed = false;
        try
        {
            for (int rejections = 0; ; rejections++)
            {
                isShed = (mustWait || rejections > 0) && !await WaitAsync(started, rejections, options);
                if (isShed)
                {
                    throw RpcErrors.ToRpcException(Shed());
                }

                if (options.CancellationToken.IsCancellationRequested)
                {
                    throw new RpcException(new Status(StatusCode.Cancelled, "the call was canceled", new OperationCanceledException()));
                }

                try
                {
                    T response = await attempt();
                    WakeNext();
                    return response;
                }
                catch (RpcException e) when (LoadShedding.GetRetryDelay(RpcErrors.ToSwarmException(e)) is { } delay)
                {
                    if (GetTimeLeft(started, options) < delay)
                    {
                        throw RpcErrors.ToRpcException(ToFinalError(RpcErrors.ToSwarmException(e)));
                    }

                    lock (_waiting)
                    {
                        _retryDelay = delay;
                    }
                }
            }
        }
        finally
        {
            lock (_waiting)
            {
                _calls -= isShed ? 0 : 1;
            }
        }
    }

    private TimeSpan GetTimeLeft(long started, CallOptions options)
    {
        TimeSpan left = CallRetry.MaxWait - time.GetElapsedTime(started);
        TimeSpan untilDeadline = (options.Deadline ?? DateTime.MaxValue) - time.GetUtcNow().UtcDateTime - DeadlineMargin;
        return left < untilDeadline ? left : untilDeadline;
    }

    // Returns false if the call was shed.
    private async Task<bool> WaitAsync(long started, int rejections, CallOptions options)
    {
        var woken = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        LinkedListNode<TaskCompletionSource<bool>> node;
        TimeSpan delay;
        lock (_waiting)
        {
            _waitingSince = _waiting.Count == 0 ? time.GetTimestamp() : _waitingSince;
            node = rejections > 0 ? _waiting.AddFirst(woken) : _waiting.AddLast(woken);
            delay = RetryProtocol.GetBackoff(_retryDelay, rejections, _random) + (DelayPerWaiter * (_waiting.Count - 1));
        }

        delay = TimeSpan.FromTicks(Math.Clamp(GetTimeLeft(started, options).Ticks, 0, delay.Ticks));
        using ITimer timer = time.CreateTimer(Wake, woken, delay, Timeout.InfiniteTimeSpan);
        CancellationTokenRegistration registration = options.CancellationToken.Register(Wake, woken);
        bool canRun = await woken.Task;
        registration.Unregister();
        lock (_waiting)
        {
            if (node.List is not null)
            {
                _waiting.Remove(node);
            }
        }

        return canRun;

        static void Wake(object? waiter) => ((TaskCompletionSource<bool>)waiter!).TrySetResult(true);
    }

    private void WakeNext()
    {
        lock (_waiting)
        {
            if (_waiting.First is { } next)
            {
                _waiting.RemoveFirst();
                next.Value.TrySetResult(true);
            }
        }
    }
}
