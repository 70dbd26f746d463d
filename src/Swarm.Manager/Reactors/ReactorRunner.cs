// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs an <see cref="IReactor"/> while this manager is the leader. The runner's state is confined to its mailbox.</summary>
/// <param name="create">Creates the reactor for a leadership term.</param>
/// <param name="writer">The store writer.</param>
/// <param name="mailbox">Runs the reactor. Its name identifies the reactor in the log and the health check.</param>
/// <param name="faults">Receives errors.</param>
internal sealed class ReactorRunner(Func<IReactor> create, StoreWriter writer, Mailbox mailbox, ExtensionFaults faults) : IStartable
{
    private readonly string _extension = $"reactor '{mailbox.Name}'";
    private Task _running = Task.CompletedTask;
    private CancellationTokenSource? _term;
    private bool _stopped;

    /// <summary>Starts listening for leadership changes.</summary>
    public void Start()
    {
        writer.LeadershipChanged += OnLeadershipChanged;
        mailbox.Post(() => SetLeading(writer.IsLeading));
    }

    public async ValueTask DisposeAsync()
    {
        writer.LeadershipChanged -= OnLeadershipChanged;
        await mailbox.RunAsync(async () =>
        {
            SetLeading(false);
            _stopped = true;
            await _running;
        });
    }

    private void OnLeadershipChanged(object? sender, LeadershipChangedEventArgs e) => mailbox.Post(() => SetLeading(e.IsLeading));

    private void SetLeading(bool isLeading)
    {
        // An event raised during disposal may still arrive afterward.
        if (isLeading != (_term is not null) && !_stopped)
        {
            _term?.Cancel();
            _term = isLeading ? new CancellationTokenSource() : null;
            _running = _term is { } term ? RunAsync(_running, term) : _running;
        }
    }

    private async Task RunAsync(Task earlierTerm, CancellationTokenSource term)
    {
        await earlierTerm;
        var backoff = new ExponentialBackoff(mailbox.Time, ExtensionFaults.GetRetryDelay(1), ExtensionFaults.GetRetryDelay(int.MaxValue));
        while (!term.IsCancellationRequested)
        {
            try
            {
                await RunOnceAsync(term.Token);
            }
            catch (OperationCanceledException) when (term.IsCancellationRequested)
            {
                // The leadership term has ended.
            }
            catch (Exception e)
            {
                TimeSpan delay = backoff.Next();
                faults.Report(_extension, e, delay);
                await DelayAsync(delay, term.Token);
            }
        }

        faults.Clear(_extension);
        term.Dispose();
    }

    private async Task RunOnceAsync(CancellationToken endOfTerm)
    {
        IReactor reactor = create();
        try
        {
            HashSet<ObjectKind> kinds = [.. reactor.Kinds];
            Func<StoreChange, bool> isWanted = change => kinds.Contains(change.Subject.Kind);
            using FeedReader feed = writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, kinds);
            while (await feed.WaitAsync(endOfTerm))
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    IReadOnlyList<StoreChange> changes = item.Changes.All(isWanted) ? item.Changes : [.. item.Changes.Where(isWanted)];
                    if (item.IsReset)
                    {
                        await reactor.OnStateAsync(item.View, endOfTerm);
                        faults.Clear(_extension);
                    }
                    else if (changes.Count > 0)
                    {
                        await reactor.OnChangesAsync(changes, item.View, endOfTerm);
                    }

                    endOfTerm.ThrowIfCancellationRequested();
                }
            }

            // The feed completes when the manager is stopping, so the leadership term is about to end.
            await Task.Delay(Timeout.InfiniteTimeSpan, mailbox.Time, endOfTerm);
        }
        finally
        {
            await DisposeReactorAsync(reactor);
        }
    }

    private async Task DelayAsync(TimeSpan delay, CancellationToken endOfTerm)
    {
        try
        {
            await Task.Delay(delay, mailbox.Time, endOfTerm);
        }
        catch (OperationCanceledException)
        {
            // The leadership term has ended.
        }
    }

    private static async Task DisposeReactorAsync(IReactor reactor)
    {
        if (reactor is IAsyncDisposable asynchronous)
        {
            await asynchronous.DisposeAsync();
        }
        else
        {
            (reactor as IDisposable)?.Dispose();
        }
    }
}
