// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that streams store changes, exactly once and in log order, from any manager. If changes are dropped because the watcher
/// is too slow or a snapshot replaced the log, the watch fails with <see cref="SwarmErrorCode.Aborted"/> and the client must reread the
/// objects. A watch can resume on any manager that still has the changes it missed. Thread-safe.
/// </summary>
internal sealed class WatchService : Watch.WatchBase, IAsyncDisposable, IStartable
{
    private readonly StoreWriter _writer;
    private readonly Mailbox _mailbox;
    private readonly WatchOptions _options;
    private readonly WatchHistory _history;
    private readonly Func<CancellationToken, Task<StoreView>> _read;
    private readonly CancellationTokenSource _stopping = new();
    private Task _following = Task.CompletedTask;
    private int _watches;

    /// <summary>Creates the service. Call <see cref="Start"/> to start it.</summary>
    /// <param name="writer">The store writer.</param>
    /// <param name="mailbox">The mailbox that records the history.</param>
    /// <param name="options">The watch limits, or null to use the defaults.</param>
    /// <param name="read">
    /// Performs a linearizable read, like <see cref="RaftProposer.ReadAsync"/>. Defaults to the writer's committed state.
    /// </param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public WatchService(
        StoreWriter writer,
        Mailbox mailbox,
        WatchOptions? options = null,
        Func<CancellationToken, Task<StoreView>>? read = null
    )
    {
        ArgumentNullException.ThrowIfNull(writer);
        ArgumentNullException.ThrowIfNull(mailbox);
        _writer = writer;
        _mailbox = mailbox;
        _options = options ?? new WatchOptions();
        _options.Validate();
        _history = new WatchHistory(_options.MaxHistory, _options.MaxHistoryBytes);
        _read = read ?? (_ => Task.FromResult(writer.Committed));
    }

    /// <summary>Starts recording changes.</summary>
    public void Start()
    {
        // Subscribe here rather than in the mailbox, which may run much later under load and leave watches unable to resume from earlier
        // versions.
        FeedReader feed = _writer.Feed.Subscribe();
        Record(feed);
        _following = _mailbox.RunAsync(() => FollowAsync(feed));
    }

    public override async Task Watch(WatchRequest request, IServerStreamWriter<WatchMessage> responseStream, ServerCallContext context)
    {
        var filter = new WatchFilter(request);
        try
        {
            if (Interlocked.Increment(ref _watches) > _options.MaxWatches)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"this manager has reached its limit of {_options.MaxWatches.ToString(CultureInfo.InvariantCulture)} watches. "
                        + "Close a watch or use another manager"
                );
            }

            using FeedReader feed = _writer.Feed.Subscribe(_options.MaxWaiting, filter.Kinds);
            using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, _stopping.Token);
            await SendChangesAsync(request, filter, feed, responseStream, ending.Token);
        }
        catch (OperationCanceledException) when (_stopping.IsCancellationRequested && !context.CancellationToken.IsCancellationRequested)
        {
            throw CreateStoppingError();
        }
        finally
        {
            Interlocked.Decrement(ref _watches);
        }
    }

    /// <summary>Fails all current and future watches once this manager stops receiving changes. Returns immediately.</summary>
    internal void AbortWatches() => _mailbox.Post(_stopping.Cancel);

    /// <summary>Terminates all watches and stops the service.</summary>
    /// <returns>A task that completes when the service has stopped.</returns>
    public async ValueTask DisposeAsync()
    {
        await _mailbox.InvokeAsync(() =>
        {
            _stopping.Cancel();
            return true;
        });
        await _following;
    }

    /// <summary>Waits until the history has reached an index.</summary>
    internal async Task WaitForHistoryAsync(ulong index, CancellationToken cancellation)
    {
        while (true)
        {
            var moved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (_history.TryGet(index, index, moved, out _))
            {
                return;
            }

            using (cancellation.Register(() => moved.TrySetCanceled(cancellation)))
            {
                await moved.Task;
            }
        }
    }

    /// <summary>Waits for a log entry to be applied and returns the state as of that entry, or null if it is no longer kept.</summary>
    internal async Task<StoreView?> FindStateAsync(ulong index, CancellationToken cancellation)
    {
        await WaitForHistoryAsync(index, cancellation);
        return _history.FindState(index);
    }

    private async Task SendChangesAsync(
        WatchRequest request,
        WatchFilter filter,
        FeedReader feed,
        IServerStreamWriter<WatchMessage> messages,
        CancellationToken cancellation
    )
    {
        ulong known = 0;

        // Each item holds a full snapshot and a watch can run for days, so catch up in a separate function to avoid keeping old items
        // alive.
        await CatchUpAsync();
        while (await feed.WaitAsync(cancellation))
        {
            while (feed.TryRead(out FeedItem? item))
            {
                if (item.IsReset)
                {
                    throw CreateAbortedError("this watch missed changes because the watcher was too slow or a snapshot replaced the log");
                }

                await SendEntryAsync(item.Index, item.Changes);
            }
        }

        throw CreateStoppingError();

        async Task CatchUpAsync()
        {
            // The first item is the current state. Earlier changes come from the history, later changes from the feed.
            await feed.WaitAsync(cancellation);
            feed.TryRead(out FeedItem? start);
            ulong reached = start!.Index;
            known = request.ResumeFrom?.Index ?? reached;

            // The client may have come from a manager that is ahead of this one, so reject its version only if the cluster hasn't reached
            // it.
            if (known > reached && (await _read(cancellation)).Index < known)
            {
                throw CreateAbortedError(
                    $"the cluster has not reached version {known.ToString(CultureInfo.InvariantCulture)}. "
                        + "It is a different cluster, or it was restored from a backup"
                );
            }

            IReadOnlyList<HistoryEntry> missed = known < reached ? await GetMissedChangesAsync(known, reached, cancellation) : [];
            await messages.WriteAsync(new WatchMessage { Version = new ObjectVersion { Index = known } }, CancellationToken.None);
            foreach (HistoryEntry entry in missed)
            {
                await SendEntryAsync(entry.Index, entry.GetChanges());
            }
        }

        async Task SendEntryAsync(ulong index, IReadOnlyList<StoreChange> changes)
        {
            if (index <= known)
            {
                return;
            }

            IEnumerable<WatchMessage> itemMessages = WatchEvents.CreateMessages(
                index,
                changes,
                filter,
                request.IncludeOldObject,
                known,
                _options.MaxMessageBytes
            );
            foreach (WatchMessage message in itemMessages)
            {
                cancellation.ThrowIfCancellationRequested();
                await messages.WriteAsync(message, CancellationToken.None);
            }

            known = index;
        }
    }

    private async Task<IReadOnlyList<HistoryEntry>> GetMissedChangesAsync(ulong after, ulong upTo, CancellationToken cancellation)
    {
        while (true)
        {
            var moved = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            if (_history.TryGet(after, upTo, moved, out IReadOnlyList<HistoryEntry>? steps))
            {
                return steps
                    ?? throw CreateAbortedError(
                        $"this manager no longer has the changes since version {after.ToString(CultureInfo.InvariantCulture)}"
                    );
            }

            using (cancellation.Register(static moved => ((TaskCompletionSource)moved!).TrySetResult(), moved))
            {
                await moved.Task;
            }

            cancellation.ThrowIfCancellationRequested();
        }
    }

    private static SwarmException CreateStoppingError() =>
        new(SwarmErrorCode.Unavailable, "this manager is stopping, or its Raft node has stopped. Restart the watch on another manager");

    private static SwarmException CreateAbortedError(string what) =>
        new(SwarmErrorCode.Aborted, what + ". Read the objects again, then start a new watch without resume_from");

    private async Task FollowAsync(FeedReader feed)
    {
        try
        {
            while (await feed.WaitAsync(_stopping.Token))
            {
                Record(feed);
            }
        }
        catch (OperationCanceledException)
        {
            // The manager is stopping.
        }
        finally
        {
            feed.Dispose();
        }
    }

    private void Record(FeedReader feed)
    {
        while (feed.TryRead(out FeedItem? item))
        {
            _history.Add(item);
        }
    }
}
