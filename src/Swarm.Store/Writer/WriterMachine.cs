// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>
/// The writer's deterministic state machine. Inputs arrive as method calls, and the resulting actions are queued in <see cref="Outputs"/>
/// for the caller. This class holds the committed state; <see cref="LeaderSession"/> holds the uncommitted state (Head).
/// </summary>
internal sealed class WriterMachine
{
    // The number of committed entries between full scans when DetectMutation is enabled.
    private const long CheckAllEvery = 64;

    private readonly StoreWriterOptions _options;
    private readonly IReadOnlyList<Func<IController>> _controllers;
    private readonly ulong _seed;
    private readonly Queue<WriterCommand> _queue = new();
    private readonly CoreCounters _counters = new();
    private readonly MutationGuard? _guard;
    private readonly LeaderSessionContext _context;
    private LeaderSession? _session;
    private (ulong Term, ulong LastIndex, bool Drained)? _pendingTerm;

    // Explains rejected commands until a later term begins, on this manager or another.
    private (ulong Term, ControllerFailedException Error)? _failure;
    private bool _stopped;
    private bool _drainRequested;

    public WriterMachine(
        StoreWriterOptions options,
        IReadOnlyList<Func<IController>> controllers,
        ulong seed,
        StoreView start,
        IControllerObserver observer
    )
    {
        _options = options;
        _controllers = controllers;
        _seed = seed;
        _guard = options.DetectMutation ? new() : null;
        _context = new(Outputs, _counters, _guard, observer);
        Committed = start;
        _guard?.CheckAll(start.Root);
    }

    public List<WriterOutput> Outputs { get; } = [];

    public StoreView Committed { get; private set; }

    public ulong? LeadingTerm => _session?.Term;

    public DateTimeOffset? NextTimer => _session?.NextTimer;

    public WriterCounters Counters =>
        _counters.ToPublic(_queue.Count == 0 && _pendingTerm is null && (_session?.IsIdle ?? true) && Outputs.Count == 0);

    public IStoreReader? Head => _session?.Head;

    public T? FindController<T>()
        where T : class, IController => _session?.FindController<T>();

    public bool HasWork(DateTimeOffset now) => _session?.HasWork(_queue.Count > 0, now) ?? false;

    public void Submit(WriterCommand command, bool isStarted = true)
    {
        if (command.IsCanceled)
        {
            return;
        }

        bool hasPendingTerm = _pendingTerm is not null && !_pendingTerm.Value.Drained;
        if (_stopped || (_session is null && !hasPendingTerm) || _session?.IsDraining == true)
        {
            Reject(command, isStarted ? CreateNotLeaderError() : PendingReply.NotStarted());
        }
        else if (_queue.Count >= _options.MaxQueuedCommands)
        {
            Reject(command, new(SwarmErrorCode.ResourceExhausted, $"the writer queue is full ({_queue.Count} commands); try again later"));
        }
        else
        {
            _queue.Enqueue(command);
        }
    }

    public void StartedLeading(ulong term, ulong lastIndex, DateTimeOffset now)
    {
        _failure = null;
        StopLeading();
        if (!_stopped)
        {
            _pendingTerm = (term, lastIndex, false);
            TryStartLeading(now);
        }
    }

    public void StoppedLeading(ulong term)
    {
        if (_session?.Term == term || _pendingTerm?.Term == term)
        {
            StopLeading();
        }
    }

    public void EntryCommitted(ulong index, ulong term, InternalRaftRequest? request, DateTimeOffset now)
    {
        if (index != Committed.Index + 1)
        {
            throw new InvalidOperationException(
                $"The log reported entry {index} after entry {Committed.Index}; it must report each entry once, in order."
            );
        }

        _counters.EntriesCommitted++;
        if (_session?.Commit(index, term) is { } own)
        {
            ApplyOwnEntry(own);
        }
        else
        {
            if (_session is { } lost)
            {
                StepDown(lost, $"entry {index} of term {term} was committed, but the leader of term {lost.Term} did not expect it");
            }

            if (term > _failure?.Term)
            {
                _failure = null;
            }

            Apply(index, request);
        }

        if (_guard is not null && _counters.EntriesCommitted % CheckAllEvery == 0)
        {
            _guard.CheckAll(Committed.Root);
        }

        TryStartLeading(now);
    }

    public void SnapshotInstalled(StoreView state)
    {
        if (_session is { } lost)
        {
            StepDown(lost, $"a snapshot at index {state.Index} replaced the log");
        }

        Committed = state;
        _guard?.CheckAll(Committed.Root);
        Outputs.Add(new WriterOutput.Publish(new(Committed, [], isReset: true)));
    }

    /// <summary>Runs one turn. Call it while <see cref="HasWork"/> returns true.</summary>
    public void RunTurn(DateTimeOffset now, TimeSpan drift = default)
    {
        if (_session is not { } session)
        {
            return;
        }

        try
        {
            session.RunTurn(_queue, now, drift);
        }
        catch (ControllerFailedException e)
        {
            _failure = (session.Term, e);
            StepDown(session, e.Message, e.InnerException);
        }
    }

    public void Wake() => _session?.Wake();

    /// <summary>Handles a forward or backward clock jump.</summary>
    public void ClockStepped(DateTimeOffset now, TimeSpan step)
    {
        if (_session is not { } session)
        {
            return;
        }

        try
        {
            session.Start(_controllers, now, step);
        }
        catch (ControllerFailedException e)
        {
            _failure = (session.Term, e);
            StepDown(session, e.Message, e.InnerException);
        }
    }

    /// <summary>
    /// Rejects new commands for the rest of the term, and emits <see cref="WriterOutput.Drained"/> once nothing is in flight.
    /// </summary>
    public void Drain()
    {
        _drainRequested = true;
        _session?.BeginDrain();
        if (_pendingTerm is { } pending)
        {
            _pendingTerm = pending with { Drained = true };
        }

        FailQueue();
        CheckDrained();
    }

    /// <summary>Stops the writer permanently.</summary>
    public void Stop()
    {
        _stopped = true;
        StopLeading();
        _guard?.CheckAll(Committed.Root);
    }

    private void TryStartLeading(DateTimeOffset now)
    {
        if (_pendingTerm is not { } pending || Committed.Index < pending.LastIndex)
        {
            return;
        }

        _pendingTerm = null;
        var session = new LeaderSession(pending.Term, _seed, Committed, _options, _context);
        try
        {
            session.Start(_controllers, now);
            _session = session;
            Outputs.Add(new WriterOutput.LeadershipChanged(session.Term, IsLeading: true));
            if (pending.Drained)
            {
                session.BeginDrain();
            }
        }
        catch (ControllerFailedException e)
        {
            _failure = (session.Term, e);
            ReportError(e.Message, e.InnerException);
            session.End(e);
            Outputs.Add(new WriterOutput.StepDown(session.Term, e.Message));
            FailQueue();
        }
    }

    private void ApplyOwnEntry(PendingEntry own)
    {
        foreach (StoreChange change in own.Changes)
        {
            _guard?.CheckChange(change);
        }

        Committed = new(own.Index, own.After);
        Outputs.Add(new WriterOutput.Publish(new(Committed, own.Changes, isReset: false)));
        foreach (PendingReply reply in own.Replies)
        {
            Outputs.Add(reply.OnCommitted(Committed));
        }

        CheckDrained();
    }

    private void Apply(ulong index, InternalRaftRequest? request)
    {
        List<StoreChange> changes = [];
        StoreRoot root = Committed.Root;
        if (request is not null)
        {
            root = EntryApplier.Apply(root, request, out changes, out string? error);
            if (error is not null)
            {
                _counters.EntriesRejected++;
                ReportError($"log entry {index} has no effect on any manager: {error}", null);
            }
        }

        foreach (StoreChange change in changes)
        {
            _guard?.CheckChange(change);
        }

        Committed = new(index, root);
        Outputs.Add(new WriterOutput.Publish(new(Committed, changes, isReset: false)));
    }

    private void StepDown(LeaderSession term, string reason, Exception? cause = null)
    {
        ReportError(reason, cause);
        StopLeading();
        Outputs.Add(new WriterOutput.StepDown(term.Term, reason));
    }

    // Discarding the session drops Head, the controllers and their timers, so there is nothing to roll back.
    private void StopLeading()
    {
        _pendingTerm = null;
        if (_session is { } session)
        {
            _session = null;
            session.End(_failure?.Error);
            Outputs.Add(new WriterOutput.LeadershipChanged(session.Term, IsLeading: false));
        }

        FailQueue();
        CheckDrained();
    }

    private void FailQueue()
    {
        while (_queue.TryDequeue(out WriterCommand? command))
        {
            Reject(command, CreateNotLeaderError());
        }
    }

    private void CheckDrained()
    {
        if (_drainRequested && _session is not { HasEntriesInFlight: true })
        {
            _drainRequested = false;
            Outputs.Add(new WriterOutput.Drained());
        }
    }

    private SwarmException CreateNotLeaderError() => _stopped ? PendingReply.Stopped() : PendingReply.NotLeader(_failure?.Error);

    private void Reject(WriterCommand command, SwarmException error) => Outputs.Add(new WriterOutput.Reply(command, null, error));

    private void ReportError(string message, Exception? cause)
    {
        _counters.Errors++;
        Outputs.Add(new WriterOutput.ControllerError(message, cause));
    }
}

/// <summary>An action requested by <see cref="WriterMachine"/>. The caller must perform these in order.</summary>
internal abstract record WriterOutput
{
    public sealed record Propose(StoreProposal Proposal) : WriterOutput;

    public sealed record Publish(FeedItem Item) : WriterOutput;

    public sealed record Reply(WriterCommand Command, StoreView? Committed, Exception? Error) : WriterOutput;

    public sealed record LeadershipChanged(ulong LeadingTerm, bool IsLeading) : WriterOutput;

    public sealed record StepDown(ulong Term, string Reason) : WriterOutput;

    public sealed record ControllerError(string Message, Exception? Cause = null) : WriterOutput;

    public sealed record ControllerWarning(string Message) : WriterOutput;

    public sealed record Drained : WriterOutput;
}

/// <summary>The writer's mutable counters, published as <see cref="WriterCounters"/> snapshots.</summary>
internal sealed class CoreCounters
{
    private readonly SortedDictionary<string, long> _controllerWrites = new(StringComparer.Ordinal);

    // An immutable copy for readers, reset to null when it becomes stale.
    private SortedDictionary<string, long>? _publicControllerWrites;

    public long Turns { get; set; }

    public long CommandsAccepted { get; set; }

    public long CommandsRejected { get; set; }

    public long CommandWrites { get; set; }

    public long EntriesProposed { get; set; }

    public long EntriesCommitted { get; set; }

    public long EntriesRejected { get; set; }

    public long Errors { get; set; }

    public void CountWrites(string controller, int writes)
    {
        if (writes > 0 || !_controllerWrites.ContainsKey(controller))
        {
            _controllerWrites[controller] = _controllerWrites.GetValueOrDefault(controller) + writes;
            _publicControllerWrites = null;
        }
    }

    public WriterCounters ToPublic(bool isIdle) =>
        new()
        {
            Turns = Turns,
            CommandsAccepted = CommandsAccepted,
            CommandsRejected = CommandsRejected,
            CommandWrites = CommandWrites,
            EntriesProposed = EntriesProposed,
            EntriesCommitted = EntriesCommitted,
            EntriesRejected = EntriesRejected,
            Errors = Errors,
            ControllerWrites = _publicControllerWrites ??= new(_controllerWrites, StringComparer.Ordinal),
            IsIdle = isIdle,
        };
}
