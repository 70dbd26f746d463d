// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>One caller's use of one method. Other methods have their own room, so a flood does not lock its own caller out.</summary>
internal readonly record struct CallSource(string Caller, string Method);

/// <summary>Limits how many calls of one kind run at a time. Others wait briefly, and are then rejected. Thread-safe.</summary>
/// <param name="kind">Names the calls in errors and metrics.</param>
/// <param name="maxRunning">How many calls can run, from all sources together.</param>
/// <param name="reserved">How many calls each source can run even if others have used up <paramref name="maxRunning"/>.</param>
/// <param name="maxWaiting">How many calls can wait, for each source.</param>
internal sealed class CallQueue(string kind, int maxRunning, int reserved, int maxWaiting, TimeProvider time)
{
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(1);

    // Far shorter than the delay that a rejection asks for, so the rejected call's own retry is not affected.
    public static readonly TimeSpan Cooldown = TimeSpan.FromMilliseconds(20);

    private const string CoolingDown =
        "the cluster is overloaded with requests like this one from the same client, and did not run it. Try again later";

    private readonly string _message =
        maxWaiting == 0
            ? $"the manager already has {maxRunning} open {kind} streams, so it did not open this one. Close some, or use another manager"
            : $"the manager is overloaded with {kind} requests, and did not run this one. Try again later, or send fewer at a time";

    private readonly Lock _gate = new();
    private readonly Dictionary<CallSource, Source> _sources = [];
    private readonly List<Source> _waitingSources = [];
    private readonly Dictionary<CallSource, long> _lastShed = [];
    private int _running;

    /// <summary>Returns the error if a new call would be rejected without waiting; otherwise, null.</summary>
    public SwarmException? RejectIfFull(CallSource key)
    {
        bool isFull;
        bool isCoolingDown;
        lock (_gate)
        {
            isFull = _sources.TryGetValue(key, out Source? source) && !CanRun(source) && source.Waiting.Count >= maxWaiting;
            isCoolingDown = _lastShed.TryGetValue(key, out long shed) && time.GetElapsedTime(shed) < Cooldown;
        }

        return isFull || isCoolingDown ? LoadShedding.Reject(kind, isFull ? _message : CoolingDown) : null;
    }

    /// <summary>
    /// Records that a call was admitted, but then rejected by its service or by the leader. That costs much more than
    /// <see cref="RejectIfFull"/>, which therefore rejects the source's calls for the next <see cref="Cooldown"/>.
    /// </summary>
    public void OnShed(CallSource key)
    {
        lock (_gate)
        {
            _lastShed.Where(last => time.GetElapsedTime(last.Value) >= Cooldown).ToList().ForEach(last => _lastShed.Remove(last.Key));
            _lastShed[key] = time.GetTimestamp();
        }
    }

    /// <summary>Waits until a call may run. Dispose the result when the call has completed.</summary>
    /// <exception cref="SwarmException">The call was rejected.</exception>
    /// <exception cref="OperationCanceledException">The caller has left.</exception>
    public async ValueTask<IDisposable> EnterAsync(CallSource key, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        Source? source;
        LinkedListNode<TaskCompletionSource<bool>>? waiter = null;
        lock (_gate)
        {
            if (!_sources.TryGetValue(key, out source))
            {
                source = new Source(key);
                _sources.Add(key, source);
            }

            if (CanRun(source))
            {
                Start(source);
                return new Place(this, source);
            }

            if (source.Waiting.Count < maxWaiting)
            {
                waiter = source.Waiting.AddLast(new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously));
                if (source.Waiting.Count == 1)
                {
                    _waitingSources.Add(source);
                }
            }
        }

        bool isAdmitted = waiter is not null && await WaitAsync(source, waiter, cancellationToken);
        if (isAdmitted && cancellationToken.IsCancellationRequested)
        {
            Exit(source);
        }
        else if (isAdmitted)
        {
            return new Place(this, source);
        }

        cancellationToken.ThrowIfCancellationRequested();
        throw LoadShedding.Reject(kind, _message);
    }

    private async Task<bool> WaitAsync(
        Source source,
        LinkedListNode<TaskCompletionSource<bool>> waiter,
        CancellationToken cancellationToken
    )
    {
        using ITimer timer = time.CreateTimer(GiveUp, null, MaxWait, Timeout.InfiniteTimeSpan);
        CancellationTokenRegistration registration = cancellationToken.Register(GiveUp, null);
        bool isAdmitted = await waiter.Value.Task;
        registration.Unregister();
        return isAdmitted;

        void GiveUp(object? state)
        {
            lock (_gate)
            {
                if (waiter.List is not null)
                {
                    EndWait(source, waiter, isAdmitted: false);
                }
            }
        }
    }

    private bool CanRun(Source source) => source.Running < reserved || _running < maxRunning;

    private void Start(Source source)
    {
        source.Running++;
        _running++;
    }

    private void EndWait(Source source, LinkedListNode<TaskCompletionSource<bool>> waiter, bool isAdmitted)
    {
        source.Waiting.Remove(waiter);
        if (source.Waiting.Count == 0)
        {
            _waitingSources.Remove(source);
        }

        waiter.Value.SetResult(isAdmitted);
    }

    private void Exit(Source source)
    {
        lock (_gate)
        {
            source.Running--;
            _running--;

            // The source with the fewest running calls goes next, so busy sources end up with equal shares.
            while (_waitingSources.MinBy(static waiting => waiting.Running) is { } next && CanRun(next))
            {
                Start(next);
                EndWait(next, next.Waiting.First!, isAdmitted: true);
            }

            if (source.Running == 0)
            {
                _sources.Remove(source.Key);
            }
        }
    }

    private sealed class Source(CallSource key)
    {
        public CallSource Key => key;

        public LinkedList<TaskCompletionSource<bool>> Waiting { get; } = [];

        public int Running { get; set; }
    }

    private sealed class Place(CallQueue queue, Source source) : IDisposable
    {
        public void Dispose() => queue.Exit(source);
    }
}
