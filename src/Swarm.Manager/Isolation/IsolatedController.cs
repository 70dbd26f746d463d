// SPDX-License-Identifier: Apache-2.0
using System.Runtime.ExceptionServices;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Runs an application's controller for one leadership term, so that its bugs cannot end the term. Not thread-safe.</summary>
/// <remarks>
/// After an exception, the controller's derived data and timers cannot be trusted. The instance is discarded, and after a backoff a new
/// one rebuilds them from the store, just as it would on a new leader.
/// </remarks>
internal sealed class IsolatedController : IController, IDisposable
{
    /// <summary>The number of consecutive busy turns after which a controller must show that it can become idle.</summary>
    public const int MaxBusyTurns = 1_000;

    // Fires after the backoff, and again after the recovery period. Shares a key space with the wrapped controller's timers.
    private const string RetryTimer = "\0retry";

    private readonly Func<IController> _create;
    private readonly ServiceAdmission _admission;
    private readonly ExtensionFaults _faults;
    private readonly HashSet<string> _timers = new(StringComparer.Ordinal);
    private readonly ManagerFeature? _owner;
    private readonly int _maxBusyTurns;
    private readonly string _title;
    private IController? _instance;

    // The writer passes the same context for a controller's whole lifetime.
    private IControllerContext? _ownContext;
    private bool _isSuspectSource;

    // An exception from a call that has no context. The next Reconcile handles it.
    private Exception? _error;
    private DateTimeOffset _retryAt;
    private bool _isInitialized;
    private bool _hasChanged;
    private int _failures;
    private int _busyTurns;

    public IsolatedController(
        Func<IController> create,
        int position,
        ServiceAdmission admission,
        ExtensionFaults faults,
        ManagerFeature? owner = null,
        int maxBusyTurns = MaxBusyTurns
    )
    {
        _create = create;
        _admission = admission;
        _faults = faults;
        _owner = owner;
        _maxBusyTurns = maxBusyTurns;
        string? name = null;
        try
        {
            _instance = Create();
            name = _instance.Name;
        }
        catch (Exception e)
        {
            _error = e;
        }

        Name = name ?? _instance?.GetType().Name ?? $"custom-{position}";
        _title = owner is null ? $"controller '{Name}'" : $"controller '{Name}' of feature '{owner.Name}'";
    }

    public string Name { get; }

    /// <summary>Gets the instance, or null while its derived data cannot be trusted.</summary>
    public IController? Running => _isInitialized && _error is null ? _instance : null;

    public void Initialize(IControllerInitContext context)
    {
        _ownContext = context as IControllerContext;

        // Commands run before the first Reconcile. After a clock step, a controller must be able to tell their writes from older ones.
        if (_error is null && context is IControllerContext turn)
        {
            try
            {
                _instance!.Initialize(new IsolatedContext(turn, _admission, _timers, _owner));
                _isInitialized = true;
            }
            catch (Exception e)
            {
                _error = e;
            }
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        _hasChanged = true;
        if (_isInitialized && _error is null)
        {
            try
            {
                CopyingReader.Notify(_instance!, change, head, _owner);
            }
            catch (Exception e)
            {
                _error = e;
            }
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        if (!_isInitialized && context.Now < _retryAt)
        {
            return false;
        }

        var isolated = new IsolatedContext(context, _admission, _timers, _owner);
        if (context.DueTimers.Count > 0)
        {
            isolated.DueTimers = [.. context.DueTimers.Where(_timers.Contains)];
            _timers.ExceptWith(isolated.DueTimers);
        }

        bool isBusy = false;
        try
        {
            isBusy = _error is null && Run(isolated);
        }
        catch (Exception e)
        {
            _error ??= e;
        }

        isolated.CanWrite = false;
        if (isolated.StoreError is { } storeError)
        {
            ExceptionDispatchInfo.Throw(storeError);
        }

        if (_error is not null)
        {
            Suspend(context, _error);
            return false;
        }

        if (!isBusy && _failures > 0)
        {
            CheckRecovery(context);
        }

        return isBusy;
    }

    /// <summary>Calls an <see cref="ISuspectSource"/> during another controller's run. Returns true for any other controller.</summary>
    public bool TryReportSuspects(IControllerContext context, SuspectNodes nodes)
    {
        if (Running is not ISuspectSource source)
        {
            return !_isSuspectSource;
        }

        var isolated = new IsolatedContext(context, _admission, _timers, _owner) { TimerOwner = _ownContext, CanWrite = true };
        bool isComplete = false;
        try
        {
            isComplete = source.TryReportSuspects(isolated, nodes);
        }
        catch (Exception e)
        {
            _error ??= e;

            // Wakes Reconcile, which reports the error and starts the backoff.
            _ownContext?.SetTimer(RetryTimer, context.Now);
        }

        isolated.CanWrite = false;
        if (isolated.StoreError is { } storeError)
        {
            ExceptionDispatchInfo.Throw(storeError);
        }

        return isComplete && _error is null;
    }

    public void Dispose()
    {
        _faults.Clear(_title);
        DisposeInstance();
    }

    private IController Create()
    {
        IController controller = _create() ?? throw new InvalidOperationException("The controller factory returned null.");
        _isSuspectSource = controller is ISuspectSource;
        return controller;
    }

    private bool Run(IsolatedContext context)
    {
        if (!_isInitialized)
        {
            _instance ??= Create();
            _instance.Initialize(context);
            _isInitialized = true;
        }

        context.CanWrite = true;
        _busyTurns = ReconcileOnce(context) ? _busyTurns + 1 : 0;
        if (_busyTurns < _maxBusyTurns || _error is not null)
        {
            return _busyTurns > 0;
        }

        // In a busy cluster, a correct controller can have work in every turn. But it has none if it runs again before anything changes.
        _busyTurns = 0;
        context.DueTimers = [];
        context.NeedsNextTurn = false;
        if (ReconcileOnce(context))
        {
            throw new InvalidOperationException(
                $"The controller did not become idle in {_maxBusyTurns} turns. When the state is as desired, Reconcile must write nothing, "
                    + "set only future timers and return false."
            );
        }

        return false;
    }

    // Returns whether the controller caused another turn.
    private bool ReconcileOnce(IsolatedContext context)
    {
        _hasChanged = false;
        return _instance!.Reconcile(context) || _hasChanged || context.NeedsNextTurn || context.IsFull;
    }

    // One good run proves little, because the bug may be in OnChanged or behind a timer.
    private void CheckRecovery(IControllerContext context)
    {
        DateTimeOffset recoveredAt = _retryAt + ExtensionFaults.MaxRetryDelay;
        if (context.Now < recoveredAt)
        {
            context.SetTimer(RetryTimer, recoveredAt);
            return;
        }

        _failures = 0;
        _faults.Clear(_title);
    }

    private void Suspend(IControllerContext context, Exception error)
    {
        _failures++;
        TimeSpan delay = ExtensionFaults.GetRetryDelay(_failures);
        _faults.Report(_title, error, delay);
        _error = null;
        _busyTurns = 0;
        try
        {
            DisposeInstance();
        }
        catch (Exception e)
        {
            context.ReportError(new SwarmException(SwarmErrorCode.Internal, "Dispose threw an exception", e));
        }

        foreach (string key in _timers)
        {
            context.CancelTimer(key);
        }

        _timers.Clear();
        _retryAt = context.Now + delay;
        context.SetTimer(RetryTimer, _retryAt);
    }

    private void DisposeInstance()
    {
        var disposable = _instance as IDisposable;
        _instance = null;
        _isInitialized = false;
        disposable?.Dispose();
    }
}
