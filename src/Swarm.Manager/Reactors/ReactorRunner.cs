// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs an <see cref="IReactor"/> of the application while this manager is the leader. Runs in its mailbox.</summary>
/// <param name="create">Creates the reactor for a leadership term.</param>
/// <param name="writer">The writer of the store.</param>
/// <param name="mailbox">Runs the reactor.</param>
/// <param name="logger">Receives errors.</param>
internal sealed class ReactorRunner(Func<IReactor> create, StoreWriter writer, Mailbox mailbox, ILogger logger) : IStartable
{
    /// <summary>The delay before a reactor is created again after an error.</summary>
    public static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(5);

    private Task _running = Task.CompletedTask;
    private CancellationTokenSource? _term;
    private bool _stopped;

    /// <summary>Starts to follow the leadership of this manager.</summary>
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
        // An event that was raised during the end can arrive later.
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
                ManagerLog.ReactorFailed(logger, GoDuration.Format(RetryDelay), e);
                await DelayAsync(term.Token);
            }
        }

        term.Dispose();
    }

    private async Task RunOnceAsync(CancellationToken endOfTerm)
    {
        IReactor reactor = create();
        try
        {
            HashSet<ObjectKind> kinds = [.. reactor.Kinds];
            using FeedReader feed = writer.Feed.Subscribe(ChangeFeed.DefaultCapacity, kinds);
            while (await feed.WaitAsync(endOfTerm))
            {
                while (feed.TryRead(out FeedItem? item))
                {
                    var context = new ReactorContext(item.View, writer);
                    StoreChange[] changes = [.. item.Changes.Where(c => kinds.Contains(c.Subject.Kind))];
                    if (item.IsReset)
                    {
                        await reactor.OnStateAsync(context, endOfTerm);
                    }
                    else if (changes.Length > 0)
                    {
                        await reactor.OnChangesAsync(changes, context, endOfTerm);
                    }

                    endOfTerm.ThrowIfCancellationRequested();
                }
            }

            // The feed ends when the manager stops. Its leadership term ends soon.
            await Task.Delay(Timeout.InfiniteTimeSpan, mailbox.Time, endOfTerm);
        }
        finally
        {
            await DisposeReactorAsync(reactor);
        }
    }

    private async Task DelayAsync(CancellationToken endOfTerm)
    {
        try
        {
            await Task.Delay(RetryDelay, mailbox.Time, endOfTerm);
        }
        catch (OperationCanceledException)
        {
            // The leadership term has ended.
        }
    }

    private static async ValueTask DisposeReactorAsync(IReactor reactor)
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
