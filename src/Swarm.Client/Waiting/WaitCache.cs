// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using WatchEntry = Swarm.Api.WatchRequest.Types.WatchEntry;

namespace Swarm.Client;

/// <summary>The objects that one wait depends on, kept current by a watch. Not thread-safe.</summary>
/// <remarks>
/// Applying events locally avoids a read per change without a debounce timer, which would never fire under a fake clock. If the watch fails
/// or is rejected, the objects are read again with backoff, so only a failed read fails the wait.
/// </remarks>
/// <param name="calls">Provides the connection and the clock.</param>
/// <param name="subjectId">The object being waited for, if any. Its changes are never batched, and its removal triggers a read.</param>
/// <param name="read">Reads all the objects from the cluster.</param>
/// <param name="select">Selects the same objects for a new watch.</param>
internal sealed class WaitCache(
    ApiCalls calls,
    string? subjectId,
    Func<CancellationToken, Task<IEnumerable<IStoreObject>>> read,
    Func<WaitCache, IEnumerable<WatchEntry>> select
) : IDisposable
{
    /// <summary>How long a silent watch is trusted. A manager that is cut off from the leader keeps its watches open.</summary>
    public static readonly TimeSpan ResyncInterval = TimeSpan.FromSeconds(30);

    /// <summary>The limit per client, so that a huge stack cannot use up a manager's watches or a connection's streams.</summary>
    public const int MaxWatches = 250;

    private static readonly TimeSpan _maxBatchDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _minRetryDelay = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan _maxRetryDelay = TimeSpan.FromSeconds(2);

    private readonly SortedDictionary<string, IStoreObject> _objects = new(StringComparer.Ordinal);
    private AsyncServerStreamingCall<WatchMessage>? _call;
    private Task<WatchMessage?>? _next;
    private int _failures;
    private bool _wasRead;

    /// <summary>Gets whether the objects come straight from a read. Events can lag, or cover only part of a transaction.</summary>
    public bool IsConfirmed { get; private set; }

    public static WatchEntry Entry(string kind, params SelectBy[] filters) =>
        new()
        {
            Kind = kind,
            Action = WatchActionKind.WatchActionCreate | WatchActionKind.WatchActionUpdate | WatchActionKind.WatchActionRemove,
            Filters = { filters },
        };

    public T[] All<T>() => [.. _objects.Values.OfType<T>()];

    /// <summary>Replaces the objects with the current cluster state.</summary>
    public async Task ReadAsync(CancellationToken cancellationToken)
    {
        // The client waits out a manager restart only if it had a recent response. A wait can be idle for much longer, so retry here.
        var retry = new CallRetry(calls.Time, wasConnected: true);
        IEnumerable<IStoreObject>? objects = null;
        while (objects is null)
        {
            try
            {
                objects = await read(cancellationToken);
            }
            catch (SwarmException e) when (_wasRead && CallRetry.WasNotSent(e) && retry.ShouldRetry(e))
            {
                await retry.WaitAsync(cancellationToken);
            }
        }

        _objects.Clear();
        foreach (IStoreObject o in objects)
        {
            _objects[o.Id] = o;
        }

        _wasRead = true;
        IsConfirmed = true;
    }

    /// <summary>Waits until the objects may have changed. Call <see cref="ReadAsync"/> once before the first wait.</summary>
    /// <param name="pending">How many objects must still change before the wait can succeed. Larger values allow larger batches.</param>
    /// <param name="limit">The longest time to wait, after which the objects are read again.</param>
    /// <param name="cancellationToken">Cancels the wait and the watch.</param>
    public async Task WaitForChangeAsync(int pending, TimeSpan limit, CancellationToken cancellationToken)
    {
        // Timers round down to milliseconds, and would fire just before the caller's deadline.
        limit = TimeSpan.FromMilliseconds(Math.Ceiling(Math.Clamp(limit.TotalMilliseconds, 0, ResyncInterval.TotalMilliseconds)));
        using var timeout = new CancellationTokenSource(limit, calls.Time);
        _next ??= ReceiveAsync(cancellationToken);
        if (!await WaitForMessageAsync(timeout.Token))
        {
            Close();
        }
        else if (await _next is null)
        {
            Close();
            if (_failures++ > 0 && !timeout.IsCancellationRequested)
            {
                TimeSpan delay = ExponentialBackoff.GetDelay(_minRetryDelay, _maxRetryDelay, _failures - 1);
                await Task.Delay(delay < limit ? delay : limit, calls.Time, cancellationToken);
            }
        }
        else if (await TryApplyBatchAsync(pending / 4, cancellationToken))
        {
            return;
        }

        cancellationToken.ThrowIfCancellationRequested();
        await ReadAsync(cancellationToken);
    }

    public void Dispose() => Close();

    // Callers scan all the objects after each batch, so reporting every event would take quadratic time. Returns false if a read is needed.
    private async Task<bool> TryApplyBatchAsync(int size, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(size > 1 ? _maxBatchDelay : TimeSpan.Zero, calls.Time);
        int applied = 0;
        while (await _next! is { } message)
        {
            _next = ReceiveAsync(cancellationToken);

            // The first message is empty and confirms the watch. Reread to pick up changes made before the watch opened.
            if (message.Events.Count == 0)
            {
                return false;
            }

            _failures = 0;
            IsConfirmed = false;
            foreach (WatchMessage.Types.Event change in message.Events)
            {
                IStoreObject? o = WatchReader<IStoreObject>.Unwrap(change.Object);
                bool isRemoved = change.Action == WatchActionKind.WatchActionRemove;
                if (o is null || (isRemoved && o.Id == subjectId))
                {
                    return false;
                }

                Apply(o, isRemoved);
                applied++;
                size = o.Id == subjectId || HasExited(o) ? 0 : size;
            }

            bool hasBacklog = _next.IsCompleted && applied < _objects.Count;
            if (!hasBacklog && (applied >= size || !await WaitForMessageAsync(timeout.Token)))
            {
                break;
            }
        }

        return true;
    }

    private void Apply(IStoreObject o, bool isRemoved)
    {
        if (isRemoved)
        {
            _objects.Remove(o.Id);
        }
        else if (!_objects.TryGetValue(o.Id, out IStoreObject? known) || VersionOf(o) >= VersionOf(known))
        {
            _objects[o.Id] = o;
        }
    }

    // One replica that exits can fail the wait, no matter how many others are pending. A batch job waits for all its tasks.
    private static bool HasExited(IStoreObject o) =>
        o is ClusterTask task
        && task.JobIteration is null
        && task.Status?.State is TaskState.Complete or TaskState.Failed or TaskState.Rejected;

    private static ulong VersionOf(IStoreObject o) => o.Meta?.Version?.Index ?? 0;

    private async Task<bool> WaitForMessageAsync(CancellationToken timeout)
    {
        try
        {
            await _next!.WaitAsync(timeout);
            return true;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    // Returns null if the watch cannot be opened, or has failed or been canceled.
    private async Task<WatchMessage?> ReceiveAsync(CancellationToken cancellationToken)
    {
        // Close decrements the count, even if it was over the limit.
        if (_next is null && calls.AddWaitWatches(1) > MaxWatches)
        {
            return null;
        }

        try
        {
            _call ??= calls.Watches.Watch(new WatchRequest { Entries = { select(this) } }, cancellationToken: cancellationToken);
            IAsyncStreamReader<WatchMessage> stream = _call.ResponseStream;
            return await stream.MoveNext(cancellationToken) ? stream.Current : null;
        }
        catch (Exception e) when (e is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException)
        {
            return null;
        }
    }

    private void Close()
    {
        if (_next is not null)
        {
            calls.AddWaitWatches(-1);
        }

        _call?.Dispose();
        _call = null;
        _next = null;
    }
}
