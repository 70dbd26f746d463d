// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc;

namespace Swarm.Jobs;

/// <summary>
/// The route from this host to the leader, shared by all calls. After an unanswered renewal, the next one is hedged across other routes. One
/// of them takes over only by responding first, so a leader that is merely slow keeps its calls and its stream. Belongs to one mailbox.
/// </summary>
/// <param name="connect">Connects to a manager. Receives the number of failures, to select another manager after each one.</param>
/// <param name="isOutdated">Checks whether a new connection would use a better manager.</param>
internal sealed class ClaimConnection(Func<int, IRpcConnection> connect, Func<IRpcConnection, bool> isOutdated)
{
    private readonly List<ClaimRoute> _open = [];
    private long _responses;
    private int _failures;
    private bool _isAnswered = true;

    /// <summary>Gets the way on which the leader has confirmed a renewal. Null after a failure.</summary>
    public ClaimRoute? Route { get; private set; }

    /// <summary>Gets the function that connects to further managers for a hedged renewal. It receives the number of failures.</summary>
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

    /// <summary>Notes the response to a renewal.</summary>
    /// <param name="route">Its way.</param>
    /// <param name="term">The term of the leader. Null if a later renewal already has its response.</param>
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

    /// <summary>Notes the failure of a renewal. Calls that would hang on its way end, too.</summary>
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

/// <summary>The calls to one manager.</summary>
#pragma warning disable CA1001 // The token source has no timer.
internal sealed class ClaimRoute(IRpcConnection connection)
#pragma warning restore CA1001
{
    private CancellationTokenSource _closing = new();

    public IRpcConnection Connection => connection;

    public Api.Ext.Claims.ClaimsClient Client { get; } = new(connection.Invoker);

    /// <summary>Gets the leadership term of the last renewal. 0 before the first one.</summary>
    public ulong Term { get; private set; }

    /// <summary>Gets the token for all calls except renewals. It is cancelled when they would wait for a former leader.</summary>
    public CancellationToken Closing => _closing.Token;

    /// <summary>Gets or sets whether no response has arrived since the start of the last renewal.</summary>
    public bool IsSilent { get; set; }

    /// <summary>Gets or sets the number of renewals that wait for their responses.</summary>
    public int Renewals { get; set; }

    /// <summary>Gets the number of responses on all ways before this one was opened.</summary>
    public long OpenedAfter { get; init; }

    /// <summary>Gets or sets the number of the last response on this way.</summary>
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
