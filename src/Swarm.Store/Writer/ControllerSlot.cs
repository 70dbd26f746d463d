// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Store.Writer;

/// <summary>Hosts a controller for one leadership term, along with its timers, write budget and random number streams.</summary>
internal sealed class ControllerSlot : IControllerContext, IControllerInitContext
{
    // Half the default entry size. This leaves room for later controllers in the same entry, so a new task is logged only once.
    private const int MaxBytesPerRun = 512 * 1024;

    // Bounds the set of skipped objects, which is kept to avoid logging the same failure repeatedly.
    private const int MaxSkipped = 1000;

    private readonly IController _controller;
    private readonly LeaderSession _session;
    private readonly TimerSet _timers = new();
    private readonly SeededRandom _seeds;
    private readonly Dictionary<(ObjectKind Kind, string Id), ulong> _skipped = [];
    private bool _changed = true;
    private bool _hasMoreWork;
    private bool _running;
    private bool _budgetExhausted;
    private int _writes;
    private long _bytesAtStart;
    private RandomStream _stream;
    private SeededRandom? _random;
    private SwarmException? _error;
    private string? _warning;

    public ControllerSlot(IController controller, LeaderSession session, ulong seed)
    {
        _controller = controller;
        _session = session;
        _seeds = new(seed, StableHash.Of(controller.Name));
    }

    public string Name => _controller.Name;

    public IController Controller => _controller;

    public IStoreReader Head => _session.Head;

    public DateTimeOffset Now => Time.Now;

    public ControllerTime Time { get; private set; }

    public IReadOnlyList<string> DueTimers { get; private set; } = [];

    // Created lazily, since most controllers don't use it.
    public SeededRandom Random => _random ??= _stream.Open();

    public DateTimeOffset? NextTimer => _timers.Next;

    /// <summary>The number of changes in the last run.</summary>
    public int Writes => _writes;

    public bool HasWork(DateTimeOffset now) => _changed || _hasMoreWork || _timers.Next <= now;

    /// <summary>Whether the controller has pending work, ignoring timers.</summary>
    public bool IsBusy => _changed || _hasMoreWork;

    public void Wake() => _changed = true;

    public void Initialize(DateTimeOffset now, TimeSpan step)
    {
        Time = new ControllerTime
        {
            Now = now,
            Since = now,
            Step = step,
        };
        try
        {
            _controller.Initialize(this);
        }
        catch (Exception e) when (IsUnexpected(e))
        {
            throw new ControllerFailedException(Name, e);
        }
    }

    public void OnChanged(in StoreChange change)
    {
        _changed = true;
        try
        {
            _controller.OnChanged(change, _session.Head);
        }
        catch (Exception e) when (TrySkip(change.Subject, e))
        {
            // The controller's data for this object may be stale until it next changes, but other objects can still be processed.
        }
    }

    /// <summary>Returns and clears the first warning from the last run, if any.</summary>
    public string? TakeWarning()
    {
        string? warning = _warning;
        _warning = null;
        return warning;
    }

    /// <summary>Runs the controller once.</summary>
    /// <returns>The exception that aborted the run, the first error the controller reported, or null if there is nothing to log.</returns>
    public SwarmException? Reconcile(DateTimeOffset now, TimeSpan drift)
    {
        Time = Time with { Now = now, Drift = drift };
        DueTimers = _timers.TakeDue(now);
        _stream = new(_seeds.NextUInt64());
        _random = null;
        _writes = 0;
        _bytesAtStart = _session.AddedBytes;
        _changed = false;
        _budgetExhausted = false;
        _error = null;
        _running = true;
        try
        {
            bool more = _controller.Reconcile(this);
            _hasMoreWork = more || _budgetExhausted;
            return _error;
        }
        catch (SwarmException e)
        {
            _hasMoreWork = false;
            return e;
        }
        catch (Exception e) when (IsUnexpected(e))
        {
            throw new ControllerFailedException(Name, e);
        }
        finally
        {
            _running = false;
            DueTimers = [];
        }
    }

    public bool TryUpdate(Action<IStoreTransaction> update)
    {
        ArgumentNullException.ThrowIfNull(update);
        if (!_running)
        {
            throw new InvalidOperationException("A controller can write only while Reconcile is running.");
        }

        if (_budgetExhausted || _writes >= _session.Options.MaxWritesPerController || _session.AddedBytes - _bytesAtStart >= MaxBytesPerRun)
        {
            _budgetExhausted = true;
            return false;
        }

        if (_session.TryUpdate(update, new RandomStream(_seeds.NextUInt64()), command: null) is not { } changes)
        {
            _budgetExhausted = true;
            return false;
        }

        _writes += changes;
        return true;
    }

    public void ReportError(SwarmException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        _error ??= error;
    }

    public void ReportWarning(string message)
    {
        ArgumentException.ThrowIfNullOrEmpty(message);
        _warning ??= message;
    }

    public bool TrySkip(IStoreObject subject, Exception error)
    {
        ArgumentNullException.ThrowIfNull(subject);
        ArgumentNullException.ThrowIfNull(error);
        if (error is ControllerFailedException or StoreInvariantException)
        {
            return false;
        }

        ulong version = subject.Meta?.Version?.Index ?? 0;
        if (!_skipped.TryGetValue((subject.Kind, subject.Id), out ulong reported) || reported != version)
        {
            if (_skipped.Count >= MaxSkipped)
            {
                _skipped.Clear();
            }

            _skipped[(subject.Kind, subject.Id)] = version;
            _session.ReportError(
                $"controller {Name} failed to process {subject.Kind} {subject.Id} and will skip it until it changes: {error.Message}",
                error
            );
        }

        return true;
    }

    public void Log(string message)
    {
        ArgumentException.ThrowIfNullOrEmpty(message);
        _session.Log(message);
    }

    public void CountEvent(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        _session.CountEvent(Name, name);
    }

    public void SetTimer(string key, DateTimeOffset due) => _timers.Set(key, due);

    public void CancelTimer(string key) => _timers.Cancel(key);

    private static bool IsUnexpected(Exception e) => e is not (SwarmException or ControllerFailedException or StoreInvariantException);
}

/// <summary>A controller's timers, ordered by due time and then by the order in which they were set.</summary>
internal sealed class TimerSet
{
    private readonly SortedSet<(DateTimeOffset Due, long Number, string Key)> _byDue = [];
    private readonly Dictionary<string, (DateTimeOffset Due, long Number)> _byKey = new(StringComparer.Ordinal);
    private long _number;

    public DateTimeOffset? Next => _byDue.Count == 0 ? null : _byDue.Min.Due;

    public void Set(string key, DateTimeOffset due)
    {
        ArgumentNullException.ThrowIfNull(key);
        Cancel(key);
        _byKey[key] = (due, _number);
        _byDue.Add((due, _number++, key));
    }

    public void Cancel(string key)
    {
        if (_byKey.Remove(key, out var place))
        {
            _byDue.Remove((place.Due, place.Number, key));
        }
    }

    /// <summary>Removes and returns the keys of the due timers.</summary>
    public IReadOnlyList<string> TakeDue(DateTimeOffset now)
    {
        if (Next is not { } next || next > now)
        {
            return [];
        }

        var due = new List<string>();
        while (_byDue.Count > 0)
        {
            var first = _byDue.Min;
            if (first.Due > now)
            {
                break;
            }

            Cancel(first.Key);
            due.Add(first.Key);
        }

        return due;
    }
}

/// <summary>Wraps an unexpected controller exception. The controller's derived data may be corrupt, so the leader steps down.</summary>
internal sealed class ControllerFailedException(string controller, Exception cause)
    : Exception($"controller {controller} failed: {cause.Message}", cause);

/// <summary>Observes controllers for metrics. Observers never influence the state machine's decisions.</summary>
internal interface IControllerObserver
{
    /// <summary>Called before a controller runs.</summary>
    void OnStarted();

    /// <summary>Called after a controller runs.</summary>
    void OnCompleted(string controller);

    /// <summary>Called when a controller counts an event with <see cref="IControllerContext.CountEvent"/>.</summary>
    void OnEventCounted(string controller, string name);
}
