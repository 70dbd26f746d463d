// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Store;

/// <summary>An in-memory test log that simulates replication faults. The same seed reproduces the same faults.</summary>
/// <remarks>
/// Commits are delayed, and after a random number of proposals the log starts dropping them and loses leadership. Some uncommitted entries
/// still commit, before or after the next term starts; the rest are lost and their indexes reused. As in Raft, a new term may begin with a
/// no-op entry, and may end before earlier entries commit. All work runs on the mailbox.
/// </remarks>
internal sealed class FaultyProposer : IProposer, IDisposable
{
    private readonly Mailbox _mailbox;
    private readonly FaultyProposerOptions _options;
    private readonly SeededRandom _random;
    private readonly PriorityQueue<Action, (DateTimeOffset Due, long Number)> _events = new();
    private readonly Queue<Appended> _uncommitted = new();
    private readonly ITimer _timer;
    private ILogListener? _listener;
    private DateTimeOffset _lastDue;
    private long _eventNumber;
    private ulong _term;
    private ulong _appended;
    private ulong _committed;
    private int _faultyTermsLeft;
    private int _remainingAccepts;
    private bool _isLeading;
    private bool _dropping;
    private bool _disposed;

    /// <summary>Creates a log.</summary>
    /// <param name="mailbox">The mailbox that runs the log and provides its clock.</param>
    /// <param name="seed">The seed for faults and delays.</param>
    /// <param name="options">The fault injection options, or null to use the defaults.</param>
    public FaultyProposer(Mailbox mailbox, ulong seed, FaultyProposerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(mailbox);
        _mailbox = mailbox;
        _options = options ?? new();
        _options.Validate();
        _random = new(seed);
        _faultyTermsLeft = _options.FaultyTerms;
        _timer = mailbox.Time.CreateTimer(
            static state => ((FaultyProposer)state!).PostRunDue(),
            this,
            Timeout.InfiniteTimeSpan,
            Timeout.InfiniteTimeSpan
        );
    }

    /// <summary>Gets the number of leadership terms that have ended.</summary>
    public int TermsEnded { get; private set; }

    /// <summary>Gets the number of proposed entries that were lost.</summary>
    public int EntriesLost { get; private set; }

    /// <summary>Gets the number of entries that committed after their leadership term had ended.</summary>
    public int EntriesCommittedLate { get; private set; }

    /// <inheritdoc/>
    public void Start(ILogListener listener)
    {
        ArgumentNullException.ThrowIfNull(listener);
        _listener = listener;
        ScheduleAfter(TimeSpan.Zero, StartLeading);
    }

    /// <inheritdoc/>
    public void Propose(StoreProposal proposal)
    {
        ArgumentNullException.ThrowIfNull(proposal);
        _mailbox.Post(() => Append(proposal));
    }

    /// <inheritdoc/>
    public void StepDown(ulong term, string reason) =>
        _mailbox.Post(() =>
        {
            if (term == _term)
            {
                StopLeading();
            }
        });

    /// <summary>Ends the current leadership term immediately, as if another manager had been elected.</summary>
    public void LoseLeadership() => _mailbox.Post(StopLeading);

    /// <summary>Stops the log from reporting further events.</summary>
    public void Dispose()
    {
        _disposed = true;
        _timer.Dispose();
    }

    private void Append(StoreProposal proposal)
    {
        if (!_isLeading || proposal.Term != _term)
        {
            return;
        }

        if (proposal.Index != _appended + 1)
        {
            StopLeading();
            return;
        }

        _appended++;
        _uncommitted.Enqueue(new(proposal.Term, proposal));
        if (_remainingAccepts-- == 0 && _faultyTermsLeft > 0)
        {
            _dropping = true;
            ulong term = _term;
            ScheduleAfter(Delay(), () =>
            {
                if (term == _term)
                {
                    StopLeading();
                }
            });
        }

        if (!_dropping)
        {
            ScheduleCommit();
        }
    }

    private void ScheduleCommit()
    {
        ulong term = _term;
        _lastDue = Max(_lastDue, _mailbox.Time.GetUtcNow() + Delay());
        ScheduleAt(_lastDue, () =>
        {
            if (_isLeading && term == _term)
            {
                CommitNext();
            }
        });
    }

    private void StopLeading()
    {
        if (!_isLeading)
        {
            return;
        }

        _isLeading = false;
        _faultyTermsLeft = Math.Max(0, _faultyTermsLeft - 1);
        TermsEnded++;
        _listener!.StoppedLeading(_term);

        // A log has no gaps, so only a prefix of the uncommitted entries can survive.
        int survivors = _random.Next(_uncommitted.Count + 1);
        Appended[] doubtful = [.. _uncommitted];
        _uncommitted.Clear();
        foreach (Appended survivor in doubtful.Take(survivors))
        {
            _uncommitted.Enqueue(survivor);
        }

        EntriesLost += doubtful.Skip(survivors).Count(a => a.Proposal is not null);
        _appended = _committed + (ulong)survivors;
        ScheduleAfter(Delay(), Elect);
    }

    private void Elect()
    {
        while (_uncommitted.Count > 0 && _random.Next(4) != 0)
        {
            CommitNext();
        }

        StartLeading();
    }

    private void StartLeading()
    {
        _term += 1 + (ulong)_random.Next(3);
        _remainingAccepts = _random.Next(_options.MaxProposalsPerFaultyTerm);
        _dropping = false;
        _isLeading = true;
        if (_random.Next(2) == 0)
        {
            _appended++;
            _uncommitted.Enqueue(new(_term, null));
        }

        _listener!.StartedLeading(_term, _appended);
        for (int left = _uncommitted.Count; left > 0; left--)
        {
            ScheduleCommit();
        }
    }

    private void CommitNext()
    {
        Appended next = _uncommitted.Dequeue();
        _committed++;
        InternalRaftRequest? request = next.Proposal?.Request;
        if (next.Proposal is not null && (next.Term != _term || !_isLeading))
        {
            // The proposal's term has ended, so simulate reading the entry back from the log.
            EntriesCommittedLate++;
            request = request is null ? null : InternalRaftRequest.Parser.ParseFrom(request.ToByteArray());
        }

        _listener!.EntryCommitted(_committed, next.Term, request);
    }

    private TimeSpan Delay() => _random.NextTimeSpan(TimeSpan.Zero, _options.MaxDelay);

    private void ScheduleAfter(TimeSpan delay, Action action) => ScheduleAt(_mailbox.Time.GetUtcNow() + delay, action);

    private void ScheduleAt(DateTimeOffset due, Action action)
    {
        _events.Enqueue(action, (due, _eventNumber++));
        Arm();
    }

    private void PostRunDue() => _mailbox.Post(RunDue);

    private void RunDue()
    {
        while (!_disposed && _events.TryPeek(out Action? action, out var place) && place.Due <= _mailbox.Time.GetUtcNow())
        {
            _events.Dequeue();
            action();
        }

        Arm();
    }

    private void Arm()
    {
        if (!_disposed && _events.TryPeek(out _, out var place))
        {
            // Read the clock only once. It could advance between reads, producing a negative delay that the timer rejects.
            DateTimeOffset now = _mailbox.Time.GetUtcNow();
            TimeSpan wait = Max(place.Due, now) - now;
            _timer.Change(TimeSpan.FromMilliseconds(Math.Ceiling(wait.TotalMilliseconds)), Timeout.InfiniteTimeSpan);
        }
    }

    private static DateTimeOffset Max(DateTimeOffset a, DateTimeOffset b) => a > b ? a : b;

    // A log entry. Proposal is null for the no-op entry at the start of a term.
    private readonly record struct Appended(ulong Term, StoreProposal? Proposal);
}
