// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>A deterministic state machine that tracks committed nodes and resources while this manager is the leader.</summary>
internal interface IClaimMachine
{
    DateTimeOffset? NextTimer { get; }

    void StartLeading(IStoreReader view, DateTimeOffset now);

    void StopLeading();

    void OnChanges(IStoreReader view, IEnumerable<StoreChange> changes, DateTimeOffset now);

    void OnTimer(DateTimeOffset now);
}

/// <summary>Delivers commits, leadership changes and timers to a state machine. Run its steps only in its mailbox.</summary>
/// <remarks>Every step reads the feed first, so the machine has seen any write whose result the caller has seen.</remarks>
internal sealed class LeaderLoop : IAsyncDisposable
{
    private static readonly ObjectKind[] Kinds = [ObjectKind.Node, ObjectKind.Resource];

    private readonly FeatureContext _context;
    private readonly IClaimMachine _machine;
    private readonly Action _executeOutputs;
    private readonly MailboxTimer _timer;
    private readonly CancellationTokenSource _stopping = new();
    private readonly long _started;
    private volatile FeedReader? _feed;
    private StoreView? _known;
    private Task _following = Task.CompletedTask;

    /// <summary>Creates a loop that calls <paramref name="executeOutputs"/> after each step. That callback must not start a step.</summary>
    public LeaderLoop(FeatureContext context, Mailbox mailbox, IClaimMachine machine, Action executeOutputs)
    {
        _context = context;
        Mailbox = mailbox;
        _machine = machine;
        _executeOutputs = executeOutputs;
        _started = mailbox.Time.GetTimestamp();
        _timer = new MailboxTimer(mailbox, () => Now, () => TryStep(machine.OnTimer));
        context.OnLeadershipChanged(term =>
        {
            if (IsRunning)
            {
                mailbox.Post(() => SetTerm(term));
            }
        });
    }

    public Mailbox Mailbox { get; }

    public CancellationToken Stopping => _stopping.Token;

    /// <summary>Gets the term in which the machine is leading, or 0.</summary>
    public ulong Term { get; private set; }

    private bool IsRunning => _feed is not null && !_stopping.IsCancellationRequested;

    // Monotonic, so that setting the system clock cannot expire leases.
    private DateTimeOffset Now => DateTimeOffset.UnixEpoch + Mailbox.Time.GetElapsedTime(_started);

    public void Start()
    {
        _feed = _context.Feed.Subscribe(ChangeFeed.DefaultCapacity, Kinds);
        _following = Mailbox.RunAsync(FollowAsync);
        Mailbox.Post(() => SetTerm(_context.LeadingTerm));
    }

    /// <exception cref="SwarmException">The loop is not running.</exception>
    public void Step(Action<DateTimeOffset> input)
    {
        if (!TryStep(input))
        {
            throw new SwarmException(
                SwarmErrorCode.Unavailable,
                "this manager is starting or stopping. Try another manager, or try again in a moment"
            );
        }
    }

    /// <summary>Runs a step, or returns false if the loop is not running.</summary>
    public bool TryStep(Action<DateTimeOffset> input)
    {
        if (!IsRunning)
        {
            return false;
        }

        try
        {
            ReadFeed();
            input(Now);
            return true;
        }
        finally
        {
            _executeOutputs();
            _timer.Set(_machine.NextTimer);
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_feed is not null)
        {
            _feed.Dispose();
            await Mailbox.InvokeAsync(() =>
            {
                TryStep(_ => _machine.StopLeading());
                _stopping.Cancel();
                return true;
            });
            await _following;
        }

        _timer.Stop();
        _stopping.Dispose();
    }

    private async Task FollowAsync()
    {
        while (await _feed!.WaitAsync())
        {
            // A stopped loop no longer drains the feed, so the wait would keep succeeding.
            if (!TryStep(static _ => { }))
            {
                return;
            }
        }
    }

    private void SetTerm(ulong term) =>
        TryStep(now =>
        {
            ulong previous = Term;
            Term = term;
            if (term == 0)
            {
                _machine.StopLeading();
            }
            else if (term != previous)
            {
                _machine.StartLeading(_known!, now);
            }
        });

    private void ReadFeed()
    {
        while (_feed!.TryRead(out FeedItem? item))
        {
            if (_known is not null)
            {
                _machine.OnChanges(item.View, item.IsReset ? item.View.ChangesSince(_known, Kinds) : item.Changes, Now);
            }

            _known = item.View;
        }
    }
}
