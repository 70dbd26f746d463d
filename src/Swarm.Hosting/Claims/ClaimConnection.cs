// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>The way from this host to the leader. All calls share it, so a failed renewal also ends calls that would hang. Belongs to one mailbox.</summary>
/// <param name="connect">Connects to a manager. Receives the number of failures, to select another manager after each one.</param>
/// <param name="findOwnManager">Gets the manager in this process, if it knows the leader. Calls to it need no TLS.</param>
internal sealed class ClaimConnection(Func<int, Task<IRpcConnection>> connect, Func<CallInvoker?> findOwnManager)
{
    private IRpcConnection? _remote;
    private int _failures;

    /// <summary>Gets the way that the last renewal has selected. Null after a failure.</summary>
    public ClaimRoute? Route { get; private set; }

    /// <summary>Gets whether an exception is the failure of a call, and not a bug.</summary>
    public static bool IsCallError(Exception error) =>
        error is RpcException or SwarmException or OperationCanceledException or ObjectDisposedException;

    public static SwarmException ToError(Exception error) =>
        error switch
        {
            SwarmException known => known,
            RpcException { StatusCode: StatusCode.DeadlineExceeded } => new SwarmException(
                SwarmErrorCode.DeadlineExceeded,
                "the manager has not responded in time",
                error
            ),
            RpcException failed => RpcErrors.ToSwarmException(failed),
            _ => new SwarmException(SwarmErrorCode.Unavailable, "the connection to the manager was closed", error),
        };

    /// <summary>Selects the way for a renewal. Only one call can be in progress.</summary>
    public async Task<ClaimRoute> OpenAsync()
    {
        CallInvoker? own = findOwnManager();
        if (Route is { } current && (own is null ? _remote is not null : current.Invoker == own))
        {
            return current;
        }

        await CloseAsync();
        if (own is null)
        {
            _remote = await connect(_failures);
        }

        Route = new ClaimRoute(own ?? _remote!.Invoker);
        return Route;
    }

    public ValueTask FailAsync()
    {
        _failures = (_failures + 1) % int.MaxValue;
        return CloseAsync();
    }

    public async ValueTask CloseAsync()
    {
        ClaimRoute? route = Route;
        IRpcConnection? remote = _remote;
        Route = null;
        _remote = null;
        route?.Closing.Cancel();
        if (remote is not null)
        {
            await remote.DisposeAsync();
        }
    }
}

/// <summary>The calls to one manager.</summary>
internal sealed class ClaimRoute(CallInvoker invoker)
{
    public CallInvoker Invoker { get; } = invoker;

    public Api.Ext.Claims.ClaimsClient Client { get; } = new(invoker);

    /// <summary>Gets or sets the leadership term of the last renewal on this way. 0 before the first one.</summary>
    public ulong Term { get; set; }

    public CancellationTokenSource Closing { get; } = new();
}
