// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc;

namespace Swarm.Jobs;

/// <summary>
/// The route from this host to the leader, shared by all calls. After an unanswered renewal, the next one is hedged across other routes. One
/// of them takes over only by responding first, so a leader that is merely slow keeps its calls and its stream. Belongs to one mailbox.
/// </summary>
/// <param name="connect">Connects to a manager. Takes the failure count so that it can try a different manager after each failure.</param>
/// <param name="isOutdated">Checks whether a new connection would use a better manager.</param>
internal sealed class ClaimConnection(Func<int, IRpcConnection> connect, Func<IRpcConnection, bool> isOutdated)
{
    private readonly List<ClaimRoute> _open = [];
    private long _responses;
    private int _failures;
    private bool _isAnswered = true;

    /// <summary>Gets the route over which the leader confirmed a renewal, or null after a failure.</summary>
    public ClaimRoute? Route { get; private set; }

    /// <summary>Gets the delegate that connects to additional managers for a hedged renewal, given the failure count.</summary>
    public Func<int, IReadOnlyList<IRpcConnection>> ConnectToAlternatives { get; init; } = static _ => [];

    /// <summary>Gets the names of the managers that have left a renewal unanswered so far.</summary>
    public string[] SilentManagers =>
        [
            .. _open
                .Where(static route => route.IsSilent)
                .Select(static route => $"{route.Connection}")
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Selects the routes for a renewal. Call <see cref="EndRenewalAsync"/> for each of them.</summary>
    public ClaimRoute[] BeginRenewal()
    {
        bool isHedged = !_isAnswered;
        _failures = isHedged ? (_failures + 1) % int.MaxValue : _failures;
        _isAnswered = false;
        ClaimRoute[] routes;
        if (Route is { IsSilent: false } && !isOutdated(Route.Connection))
        {
            routes = [Route];
        }
        else
        {
            Route?.IsSilent = true;
            IRpcConnection[] connections = [connect(_failures), .. isHedged ? ConnectToAlternatives(_failures) : []];
            routes = [.. connections.Select(connection => new ClaimRoute(connection) { OpenedAfter = _responses })];
            _open.AddRange(routes);
        }

        foreach (ClaimRoute route in routes)
        {
            route.IsSilent = true;
            route.Renewals++;
        }

        return routes;
    }

    /// <summary>Records a renewal response.</summary>
    /// <param name="route">The route the response arrived on.</param>
    /// <param name="term">The leader's term, or null if a later renewal has already been answered.</param>
    public void OnResponse(ClaimRoute route, ulong? term)
    {
        route.IsSilent = false;
        route.LastResponse = ++_responses;
        _isAnswered = true;
        if (term is not { } newest)
        {
            return;
        }

        if (route != Route && (Route is null || Route.LastResponse <= route.OpenedAfter))
        {
            Route?.CancelCalls();
            Route = route;
        }

        Route.SetTerm(newest);
    }

    /// <summary>Records a failed renewal and cancels calls that would otherwise hang on the same route.</summary>
    public void OnFailure(ClaimRoute route)
    {
        if (route == Route && route.IsSilent)
        {
            Route = null;
            route.CancelCalls();
        }
    }

    public async ValueTask EndRenewalAsync(ClaimRoute route)
    {
        route.Renewals--;
        foreach (ClaimRoute unused in _open.FindAll(open => open != Route && open.Renewals == 0))
        {
            await CloseAsync(unused);
        }
    }

    public async ValueTask CloseAsync()
    {
        Route = null;
        foreach (ClaimRoute route in _open.ToList())
        {
            await CloseAsync(route);
        }
    }

    private ValueTask CloseAsync(ClaimRoute route)
    {
        route.CancelCalls();
        return _open.Remove(route) ? route.Connection.DisposeAsync() : ValueTask.CompletedTask;
    }
}

/// <summary>A connection to one manager, and the state of the calls that use it.</summary>
#pragma warning disable CA1001 // The token source has no timer.
internal sealed class ClaimRoute(IRpcConnection connection)
#pragma warning restore CA1001
{
    private CancellationTokenSource _closing = new();

    public IRpcConnection Connection => connection;

    public Api.Ext.Claims.ClaimsClient Client { get; } = new(connection.Invoker);

    /// <summary>Gets the leader's term as of the last renewal, or 0 before the first renewal.</summary>
    public ulong Term { get; private set; }

    /// <summary>Gets the cancellation token for all calls except renewals. It keeps them from waiting on a former leader.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>Gets or sets whether the route has been silent since the last renewal was sent.</summary>
    public bool IsSilent { get; set; }

    /// <summary>Gets or sets the number of renewals in flight.</summary>
    public int Renewals { get; set; }

    /// <summary>Gets the total number of responses received on all routes before this one was opened.</summary>
    public long OpenedAfter { get; init; }

    /// <summary>Gets or sets the sequence number of the last response on this route.</summary>
    public long LastResponse { get; set; }

    public void SetTerm(ulong term)
    {
        if (term != Term)
        {
            Term = term;
            CancelCalls();
        }
    }

    public void CancelCalls()
    {
        CancellationTokenSource earlier = _closing;
        _closing = new CancellationTokenSource();
        earlier.Cancel();
    }
}
