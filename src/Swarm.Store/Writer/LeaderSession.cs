// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store.Internal;
using Swarm.Store.Tables;

namespace Swarm.Store.Writer;

/// <summary>
/// Leader-only state: Head, the entry being built, in-flight entries, and the controllers and their timers. Discarded when the leadership
/// term ends.
/// </summary>
internal sealed class LeaderSession
{
    private readonly Queue<PendingEntry> _inFlight = new();
    private readonly List<ControllerSlot> _controllers = [];
    private readonly SharedTaskFields _shared = new();
    private readonly List<int> _sizes = [];
    private readonly List<WriterOutput> _outputs;
    private readonly CoreCounters _counters;
    private readonly MutationGuard? _guard;
    private readonly IControllerObserver _observer;
    private readonly StoreTransaction _head;
    private readonly ulong _seed;
    private StoreView _committed;
    private Timestamp _now = new();
    private PendingEntry _entry;
    private PendingEntry? _lastInFlight;
    private ulong _commandNumber;
    private ulong _starts;
    private bool _inTurn;
    private int _commandsLeft;
    private int _nextController;

    public LeaderSession(ulong term, ulong seed, StoreView committed, StoreWriterOptions options, LeaderSessionContext context)
    {
        Term = term;
        Options = options;
        _seed = new SeededRandom(seed, term).NextUInt64();
        _committed = committed;
        _outputs = context.Outputs;
        _counters = context.Counters;
        _guard = context.Guard;
        _observer = context.Observer;
        _head = new(committed, context.Guard);
        _entry = new(committed.Index + 1, committed.Root);
    }

    public ulong Term { get; }

    public StoreWriterOptions Options { get; }

    public IStoreReader Head => _head;

    /// <summary>The total bytes added across all entries. A coalesced change counts only its difference in size.</summary>
    public long AddedBytes { get; private set; }

    public bool IsDraining { get; private set; }

    public bool HasEntriesInFlight => _inFlight.Count > 0;

    // Ignore timers while nothing can be proposed, since the next turn has to wait for a commit.
    public DateTimeOffset? NextTimer
    {
        get
        {
            DateTimeOffset? next = null;
            if (!IsDraining && !IsFull)
            {
                foreach (ControllerSlot controller in _controllers)
                {
                    next = controller.NextTimer is { } due && !(next <= due) ? due : next;
                }
            }

            return next;
        }
    }

    /// <summary>Whether the session has nothing to do until a command arrives or a timer fires.</summary>
    public bool IsIdle => !_inTurn && _inFlight.Count == 0 && !_controllers.Exists(c => c.IsBusy);

    private bool IsFull => _inFlight.Count >= Options.MaxEntriesInFlight;

    /// <summary>Creates the controllers, or recreates them after a clock jump has invalidated their timers.</summary>
    public void Start(IReadOnlyList<Func<IController>> controllers, DateTimeOffset now, TimeSpan step = default)
    {
        // Vary the seed, or recreated controllers would generate duplicate IDs.
        ulong seed = _seed + _starts++;
        DisposeControllers();
        _nextController = 0;
        foreach (Func<IController> make in controllers)
        {
            IController? controller = make();
            if (controller is null)
            {
                throw new ControllerFailedException(
                    $"at index {_controllers.Count}",
                    new InvalidOperationException("The controller factory returned null.")
                );
            }

            var slot = new ControllerSlot(controller, this, seed);
            _controllers.Add(slot);
            try
            {
                slot.Initialize(now, step);
            }
            catch (SwarmException e)
            {
                throw new ControllerFailedException(slot.Name, e);
            }
        }
    }

    public T? FindController<T>()
        where T : class, IController => _controllers.Select(static slot => slot.Controller).OfType<T>().FirstOrDefault();

    public void Wake() => _controllers.ForEach(c => c.Wake());

    public bool HasWork(bool hasCommands, DateTimeOffset now) =>
        !IsDraining && !IsFull && (_inTurn || hasCommands || ControllersHaveWork(now));

    /// <summary>Runs a turn, or resumes one that was suspended by the in-flight entry limit.</summary>
    public void RunTurn(Queue<WriterCommand> commands, DateTimeOffset now, TimeSpan drift)
    {
        if (!_inTurn)
        {
            _inTurn = true;
            _commandsLeft = Options.MaxCommandsPerTurn;
            _nextController = 0;
            _counters.Turns++;
        }

        _now = Timestamp.FromDateTimeOffset(now);
        for (; _commandsLeft > 0 && commands.TryPeek(out WriterCommand? command); _commandsLeft--)
        {
            if (!command.IsCanceled && !RunCommand(command))
            {
                return;
            }

            commands.Dequeue();
        }

        // Commands that arrive while this turn is suspended wait for the next turn.
        _commandsLeft = 0;
        while (_nextController < _controllers.Count)
        {
            if (IsFull)
            {
                return;
            }

            RunController(_controllers[_nextController++], now, drift);
        }

        if (!_entry.HasChanges || TryPropose(null))
        {
            _inTurn = false;
        }
    }

    /// <summary>Runs a transaction and adds its changes to the current entry.</summary>
    /// <param name="random">The transaction's random number stream.</param>
    /// <param name="command">The originating command, or null for a controller transaction.</param>
    /// <returns>The number of changes, or null if the transaction was rolled back and must wait for in-flight entries.</returns>
    /// <exception cref="SwarmException">The transaction failed or is too large for an entry. Nothing was written.</exception>
    public int? TryUpdate(Action<IStoreTransaction> update, RandomStream random, WriterCommand? command)
    {
        while (true)
        {
            List<StoreChange> changes = RunUpdate(update, random, isController: command is null);
            int bytes = 0;
            _sizes.Clear();
            foreach (StoreChange change in changes)
            {
                _sizes.Add(EntryActions.SizeInEntry(change, _shared));
                bytes += _sizes[^1];
            }

            if (bytes + EntryActions.EntryOverhead > Options.MaxEntryBytes)
            {
                _head.RollBackUpdate();
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"the change is {bytes} bytes, which exceeds the log entry limit of {Options.MaxEntryBytes} bytes; make the change "
                        + "smaller"
                );
            }

            if (bytes + _entry.Bytes <= Options.MaxEntryBytes)
            {
                AddToEntry(changes, command);
                return changes.Count;
            }

            _head.RollBackUpdate();
            if (!TryPropose(null))
            {
                return null;
            }
        }
    }

    /// <summary>Processes the next committed log entry.</summary>
    /// <returns>The entry if it is this session's oldest in-flight proposal; otherwise, null.</returns>
    public PendingEntry? Commit(ulong index, ulong term)
    {
        if (term != Term || !_inFlight.TryPeek(out PendingEntry? entry) || entry.Index != index)
        {
            return null;
        }

        _inFlight.Dequeue();
        if (_inFlight.Count == 0)
        {
            _lastInFlight = null;
        }

        _committed = new(index, entry.After);
        _outputs.AddRange(entry.Events);
        return entry;
    }

    /// <summary>Stops accepting work. Entries in flight can still commit.</summary>
    public void BeginDrain()
    {
        IsDraining = true;
        _outputs.AddRange(_entry.Replies.Select(r => r.OnLeadershipLost(proposed: false)));
        _entry.Replies.Clear();
    }

    /// <summary>Fails all pending commands and disposes the controllers.</summary>
    public void End(ControllerFailedException? failure)
    {
        DisposeControllers();
        foreach (PendingEntry entry in _inFlight)
        {
            _outputs.AddRange(entry.Replies.Select(r => r.OnLeadershipLost(proposed: true, failure)));
        }

        _outputs.AddRange(_entry.Replies.Select(r => r.OnLeadershipLost(proposed: false, failure)));
    }

    private void DisposeControllers()
    {
        foreach (ControllerSlot slot in _controllers)
        {
            try
            {
                (slot.Controller as IDisposable)?.Dispose();
            }
            catch (Exception e)
            {
                ReportError($"controller {slot.Name} threw from Dispose", e);
            }
        }

        _controllers.Clear();
    }

    private bool ControllersHaveWork(DateTimeOffset now)
    {
        foreach (ControllerSlot controller in _controllers)
        {
            if (controller.HasWork(now))
            {
                return true;
            }
        }

        return false;
    }

    private List<StoreChange> RunUpdate(Action<IStoreTransaction> update, RandomStream random, bool isController)
    {
        // Controllers create fresh objects per transaction, so their tasks need no copying. A user might resubmit the same objects.
        _head.BeginUpdate(_now, random, keepsTasks: isController);
        try
        {
            update(_head);
            return _head.EndUpdate();
        }
        catch
        {
            _head.RollBackUpdate();
            throw;
        }
    }

    private void AddToEntry(List<StoreChange> changes, WriterCommand? command)
    {
        if (changes.Count > 0)
        {
            int before = _entry.Bytes;
            _entry.Add(changes, _sizes, canJoin: command is null);
            AddedBytes += _entry.Bytes - before;
            _head.CommitUpdate(changes);
        }

        if (command is not null)
        {
            AddReply(new(command, null, changes.Count > 0));
        }

        foreach (StoreChange change in changes)
        {
            foreach (ControllerSlot controller in _controllers)
            {
                controller.OnChanged(change);
            }
        }
    }

    // Returns false if the command must wait for entries in flight.
    private bool RunCommand(WriterCommand command)
    {
        if (command.Payload is { } payload)
        {
            return AppendExternalEntry(command, payload);
        }

        // Count only accepted commands, so that a rejection doesn't change the random numbers that later commands get.
        var random = new RandomStream(_seed, _commandNumber);
        try
        {
            if (TryUpdate(command.Execute, random, command) is not { } changes)
            {
                return false;
            }

            _commandNumber++;
            _counters.CommandsAccepted++;
            _counters.CommandWrites += changes;
        }
        catch (Exception e) when (e is not (ControllerFailedException or StoreInvariantException))
        {
            if (e is not SwarmException)
            {
                ReportError($"command {command.Name} failed: {e.Message}", e);
            }

            _counters.CommandsRejected++;
            AddReply(new(command, e, HasWrites: false));
        }

        return true;
    }

    private bool AppendExternalEntry(WriterCommand command, object payload)
    {
        if ((_entry.HasChanges && !TryPropose(null)) || IsFull)
        {
            return false;
        }

        _entry.Replies.Add(new(command, null, HasWrites: true));
        _counters.CommandsAccepted++;
        return TryPropose(payload);
    }

    private void RunController(ControllerSlot controller, DateTimeOffset now, TimeSpan drift)
    {
        if (!controller.HasWork(now))
        {
            return;
        }

        _observer.OnStarted();
        SwarmException? error = controller.Reconcile(now, drift);
        _observer.OnCompleted(controller.Name);
        _counters.CountWrites(controller.Name, controller.Writes);
        if (error is not null)
        {
            ReportError($"controller {controller.Name} reported an error: {error.Message}", error);
        }

        if (controller.TakeWarning() is { } warning)
        {
            _counters.Errors++;
            _outputs.Add(new WriterOutput.ControllerWarning(warning));
        }
    }

    // Hold the reply until the last entry it may depend on commits: the current entry if it has changes, otherwise the last one in flight.
    private void AddReply(PendingReply reply)
    {
        if (_entry.HasChanges)
        {
            _entry.Replies.Add(reply);
        }
        else if (_lastInFlight is { } last)
        {
            last.Replies.Add(reply);
        }
        else
        {
            _outputs.Add(reply.OnCommitted(_committed));
        }
    }

    // Proposes the current entry and starts the next one. Returns false if too many entries are in flight.
    private bool TryPropose(object? payload)
    {
        if (IsFull)
        {
            return false;
        }

        PendingEntry entry = _entry;
        StoreRoot after = _head.BeginEntry(entry.Index + 1);
        StoreProposal proposal = entry.Complete(Term, after, payload);
        if (Options.VerifyEntries && proposal.Request is { } request)
        {
            EntryVerifier.Verify(entry.Before, request, after, Options.MaxEntryBytes);
        }

        _inFlight.Enqueue(entry);
        _lastInFlight = entry;
        _entry = new(entry.Index + 1, after);
        _counters.EntriesProposed++;
        _outputs.Add(new WriterOutput.Propose(proposal));
        return true;
    }

    /// <summary>Records a controller event in the metrics.</summary>
    public void CountEvent(string controller, string name) => _observer.OnEventCounted(controller, name);

    /// <summary>
    /// Logs a non-error controller event once the changes that led to it commit. The message is dropped if leadership is lost first.
    /// </summary>
    public void Log(string message)
    {
        PendingEntry? cause = _entry.HasChanges ? _entry : _lastInFlight;
        (cause?.Events ?? _outputs).Add(new WriterOutput.ControllerWarning(message));
    }

    /// <summary>Logs and counts an error.</summary>
    public void ReportError(string message, Exception? cause)
    {
        _counters.Errors++;
        _outputs.Add(new WriterOutput.ControllerError(message, cause));
    }
}

/// <summary>State shared by all of a writer's leader sessions.</summary>
internal sealed record LeaderSessionContext(
    List<WriterOutput> Outputs,
    CoreCounters Counters,
    MutationGuard? Guard,
    IControllerObserver Observer
);
