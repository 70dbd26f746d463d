// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// Forwards calls to the leader so that clients can use any manager, or runs them locally if this manager is the leader. The caller's
/// identity is preserved, and responses are relayed unchanged, message by message. This type is thread-safe.
/// </summary>
/// <remarks>
/// Calls wait while there is no leader. A call is retried if it is idempotent or the leader did not execute it. If the outcome is unknown,
/// the call fails with <see cref="SwarmErrorCode.OutcomeUnknown"/>. When the leader changes, open streams fail with
/// <see cref="SwarmErrorCode.Unavailable"/>.
/// </remarks>
internal sealed class LeaderForwarding : ILeaderRoutes, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly ILeaderResolver _resolver;
    private readonly IRpcConnector _connector;
    private readonly Mailbox _mailbox;
    private readonly ILogger _logger;
    private readonly List<TaskCompletionSource> _waiting = [];
    private readonly Dictionary<LeaderRoute, ITimer> _formerRoutes = [];
    private LeaderRoute? _route;
    private volatile LeaderRoute? _detour;
#pragma warning disable CA2213 // Watches can still read its token after disposal, and it has no timer.
    private volatile CancellationTokenSource _nextDetour = new();
#pragma warning restore CA2213
    private long? _leaderLost;
    private bool _disposed;

    /// <summary>Initializes a new instance and starts tracking leadership changes.</summary>
    /// <param name="resolver">Finds the leader.</param>
    /// <param name="connector">Connects to the leader with this manager's certificate.</param>
    /// <param name="mailbox">The mailbox that processes leadership changes and provides the clock. Forwarded calls run outside it.</param>
    /// <param name="options">The options, or null to use the defaults.</param>
    /// <param name="logger">An optional logger for leadership changes.</param>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal LeaderForwarding(
        ILeaderResolver resolver,
        IRpcConnector connector,
        Mailbox mailbox,
        LeaderForwardingOptions? options = null,
        ILogger? logger = null
    )
    {
        ArgumentNullException.ThrowIfNull(resolver);
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(mailbox);
        Options = options ?? new LeaderForwardingOptions();
        Options.Validate();
        _resolver = resolver;
        _connector = connector;
        _mailbox = mailbox;
        _logger = logger ?? NullLogger.Instance;
        resolver.Changed += OnChanged;
        OnChanged(this, EventArgs.Empty);
    }

    /// <summary>Occurs when the route to the leader changes.</summary>
    public event EventHandler? Changed;

    /// <summary>Gets the route to the leader, or null if no leader is known.</summary>
    public LeaderRoute? Current => GetRoute(out _, null);

    /// <summary>Gets whether this manager is the leader or knows which manager is.</summary>
    internal bool HasLeader => _resolver.Current is { } current && (current.IsLeading || current.Leader is not null);

    /// <summary>
    /// Gets the time when the leader was lost, or null if there is a leader. If no leader has been seen yet, this is the startup time.
    /// </summary>
    internal DateTimeOffset? NoLeaderSince
    {
        get
        {
            GetRoute(out _, null);
            lock (_gate)
            {
                return _leaderLost is { } lost ? Time.GetUtcNow() - Time.GetElapsedTime(lost) : null;
            }
        }
    }

    internal LeaderForwardingOptions Options { get; }

    /// <summary>
    /// Gets or sets a callback that describes which managers to start to restore quorum, or returns an empty string if unknown. It may be
    /// called on any thread.
    /// </summary>
    internal Func<string> GetQuorumAdvice { get; set; } = static () => "";

    /// <summary>Gets the action that runs in the mailbox when the leader is slow to answer a call.</summary>
    internal Action OnSlowCall { get; init; } = static () => { };

    /// <summary>Gets the function that finds a method's policy by full name. The default knows no application features.</summary>
    internal Func<string, MethodPolicy> GetPolicy { get; init; } = MethodPolicy.Of;

    /// <summary>Gets or sets the manager that relays calls while the leader cannot be reached directly. A leader change resets it.</summary>
    internal ManagerPeer? Detour
    {
        get => _detour?.State.Leader;
        set
        {
            lock (_gate)
            {
                if (_disposed || value == Detour || _route is { IsLocal: true })
                {
                    return;
                }

                EndDetour();
                if (value is null)
                {
                    return;
                }

                if (_route is { } direct)
                {
                    // Release any calls stuck on the direct route.
                    _route = CreateRoute(direct.State);
                    _mailbox.Post(() => Retire(direct));
                }

                _detour = CreateRoute(new LeaderState(0, value), isDetour: true);
                CancellationTokenSource started = _nextDetour;
                _nextDetour = new CancellationTokenSource();
                _mailbox.Post(() => started.Cancel());
                CompleteWaiters();
            }
        }
    }

    /// <summary>Gets a token that is canceled when the next detour starts.</summary>
    internal CancellationToken NextDetour => _nextDetour.Token;

    internal TimeProvider Time => _mailbox.Time;

    /// <summary>Adds forwarding to a service that only the leader can execute.</summary>
    /// <returns>A service whose calls run on the leader.</returns>
    internal ServerServiceDefinition Wrap(ServerServiceDefinition service)
    {
        ArgumentNullException.ThrowIfNull(service);
        var binder = new ForwardingBinder(this);
        service.BindService(binder);
        return binder.Build();
    }

    /// <summary>Waits before the next attempt to reach the leader.</summary>
    public Task PauseAsync(CancellationToken end) => PauseAsync(Options.RetryDelay, end);

    /// <summary>Stops forwarding and fails all in-flight and waiting calls.</summary>
    /// <returns>A task that completes when the connections are closed.</returns>
    public async ValueTask DisposeAsync()
    {
        _resolver.Changed -= OnChanged;
        LeaderRoute[] routes;
        lock (_gate)
        {
            _disposed = true;
            routes = [.. _formerRoutes.Keys, .. new[] { _route, _detour }.OfType<LeaderRoute>()];
            _detour = null;
            foreach (ITimer timer in _formerRoutes.Values)
            {
                timer.Dispose();
            }

            _formerRoutes.Clear();
            _route = null;
            CompleteWaiters();
        }

        foreach (LeaderRoute route in routes)
        {
            await route.DisposeAsync();
        }
    }

    /// <summary>Returns the route to the current leader, or null if there is no leader.</summary>
    /// <param name="state">The current leader state.</param>
    /// <param name="waiter">A waiter to signal on the next leadership change if there is no route.</param>
    /// <param name="allowDetour">True to get the route to <see cref="Detour"/> if there is one.</param>
    internal LeaderRoute? GetRoute(out LeaderState state, TaskCompletionSource? waiter, bool allowDetour = false)
    {
        lock (_gate)
        {
            state = _resolver.Current;
            LeaderRoute? direct = UpdateRoute(state);
            LeaderRoute? route = allowDetour ? _detour ?? direct : direct;
            if (route is null && waiter is not null)
            {
                AddWaiter(waiter);
            }

            return route;
        }
    }

    /// <summary>Waits until leadership changes, the timeout elapses or the call is canceled.</summary>
    internal async Task WaitAsync(TaskCompletionSource change, TimeSpan time, CancellationToken cancellationToken)
    {
        await PauseAsync(time, cancellationToken, change);
        RemoveWaiter(change);
        cancellationToken.ThrowIfCancellationRequested();
    }

    /// <summary>Waits until the delay elapses, the token is canceled or the task completes, without throwing.</summary>
    internal async Task PauseAsync(TimeSpan time, CancellationToken end, TaskCompletionSource? change = null)
    {
        change ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using ITimer timer = Time.CreateTimer(
            static change => ((TaskCompletionSource)change!).TrySetResult(),
            change,
            time,
            Timeout.InfiniteTimeSpan
        );
        CancellationTokenRegistration registration = end.Register(static change => ((TaskCompletionSource)change!).TrySetResult(), change);
        await change.Task;
        registration.Unregister();
    }

    /// <summary>
    /// Determines whether this manager handles the caller's session itself. Sessions forwarded by another manager are left to the leader.
    /// </summary>
    internal bool ServesSessionOf(ServerCallContext context) =>
        !Volatile.Read(ref _disposed)
        && Volatile.Read(ref _route) is not { ServesAllNodes: true }
        && !ForwardedIdentity.IsForwarded(context.RequestHeaders);

    /// <summary>Creates the no-leader error, including recovery advice if available.</summary>
    internal SwarmException CreateNoLeaderError(Exception? cause = null) =>
        GetQuorumAdvice() is { Length: > 0 } advice
            ? new SwarmException(SwarmErrorCode.Unavailable, $"{SwarmKitTexts.NoLeader} {advice}", cause)
            {
                Reason = RetryProtocol.NoQuorumReason,
            }
            : new SwarmException(SwarmErrorCode.Unavailable, SwarmKitTexts.NoLeader, cause) { Reason = RetryProtocol.NoLeaderReason };

    /// <summary>Registers a waiter to be signaled on the next leadership change.</summary>
    internal void AddWaiter(TaskCompletionSource waiter)
    {
        lock (_gate)
        {
            if (_disposed)
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, "this manager is stopping. Try another manager");
            }

            if (_waiting.Count >= Options.MaxWaiting)
            {
                throw CreateNoLeaderError();
            }

            _waiting.Add(waiter);
        }
    }

    internal void RemoveWaiter(TaskCompletionSource waiter)
    {
        lock (_gate)
        {
            _waiting.Remove(waiter);
        }
    }

    private void OnChanged(object? sender, EventArgs e) =>
        _mailbox.Post(() =>
        {
            lock (_gate)
            {
                if (!_disposed)
                {
                    UpdateRoute(_resolver.Current);
                    CompleteWaiters();
                }
            }

            Changed?.Invoke(this, EventArgs.Empty);
        });

    private void CompleteWaiters()
    {
        foreach (TaskCompletionSource waiter in _waiting)
        {
            waiter.TrySetResult();
        }

        _waiting.Clear();
    }

    // The caller must hold the lock. In-flight calls to the last known leader continue until a new one is found, since it may still be the
    // leader.
    private LeaderRoute? UpdateRoute(LeaderState state)
    {
        bool hasLeader = state.IsLeading || state.Leader is not null;
        _leaderLost = hasLeader ? null : _leaderLost ?? Time.GetTimestamp();
        if (_disposed || (_route is not null && hasLeader && _route.State == state))
        {
            return _route;
        }

        if (_route is not null && (hasLeader || _route.IsLocal))
        {
            LeaderRoute ended = _route;
            _route = null;
            _mailbox.Post(() => Retire(ended));
        }

        if (!hasLeader)
        {
            return null;
        }

        if (state.Leader is { } leader)
        {
            // Log from the mailbox: a logger can block, and latency-sensitive threads need this lock.
            _mailbox.Post(() => ForwardingLog.Leader(_logger, leader.NodeId, leader.Address));
        }

        EndDetour();
        _route = CreateRoute(state);
        return _route;
    }

    private LeaderRoute CreateRoute(LeaderState state, bool isDetour = false)
    {
        if (state.Leader is not { } peer)
        {
            return new LeaderRoute(state, connection: null);
        }

        var connection = new ProbedConnection(() => _connector.Connect(peer.Address, SwarmRoleNames.Manager), _mailbox);
        long? probed = null;
        return new LeaderRoute(state, connection) { IsDetour = isDetour, Probe = () => _mailbox.Post(ProbeAsync) };

        async Task ProbeAsync()
        {
            // Rate-limit probes, because a slow disk on the leader makes every call slow.
            if (probed is not { } last || Time.GetElapsedTime(last) >= LeaderForwardingOptions.SlowCallThreshold)
            {
                probed = Time.GetTimestamp();
                OnSlowCall();
                await connection.ProbeAsync(redialAfter: LeaderForwardingOptions.SlowCallThreshold);
            }
        }
    }

    // The caller must hold the lock.
    private void EndDetour()
    {
        if (_detour is { } ended)
        {
            _detour = null;
            _mailbox.Post(() => Retire(ended));
        }
    }

    private void Retire(LeaderRoute route)
    {
        route.CancelStreams();
        if (route.IsLocal)
        {
            _ = route.DisposeAsync().AsTask();
            return;
        }

        lock (_gate)
        {
            if (!_disposed)
            {
                _formerRoutes.Add(
                    route,
                    Time.CreateTimer(
                        _ => _mailbox.Post(() => CloseFormerRoute(route)),
                        null,
                        LeaderForwardingOptions.FormerLeaderTimeout,
                        Timeout.InfiniteTimeSpan
                    )
                );
                return;
            }
        }

        _ = route.DisposeAsync().AsTask();
    }

    private void CloseFormerRoute(LeaderRoute route)
    {
        lock (_gate)
        {
            if (!_formerRoutes.Remove(route, out ITimer? timer))
            {
                return;
            }

            timer.Dispose();
        }

        _ = route.DisposeAsync().AsTask();
    }
}

/// <summary>
/// Log messages for call forwarding. Event IDs and names are part of the public contract, so existing ones must not change.
/// </summary>
internal static partial class ForwardingLog
{
    [LoggerMessage(
        EventId = 207,
        EventName = "LeaderFound",
        Level = LogLevel.Debug,
        Message = "Calls for the leader are now forwarded to {NodeId} at {Address}"
    )]
    public static partial void Leader(ILogger logger, string nodeId, string address);
}
