// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>Provides the route to the current leader for calls that originate on this manager. Thread-safe.</summary>
internal interface ILeaderRoutes
{
    /// <summary>Raised after the leader has changed. Handlers must return immediately.</summary>
    event EventHandler? Changed;

    /// <summary>Gets the current route, or null if there is no leader.</summary>
    LeaderRoute? Current { get; }

    /// <summary>Waits before retrying a call to the leader. Returns early, without throwing, if the token is canceled.</summary>
    Task PauseAsync(CancellationToken end);
}

/// <summary>
/// The route to the leader for one leadership term, either local or over a dedicated connection to another manager. Thread-safe.
/// </summary>
internal sealed class LeaderRoute : IAsyncDisposable
{
    private readonly CancellationTokenSource _streams = new();
    private readonly CancellationTokenSource _calls = new();
    private readonly IRpcConnection? _connection;

    internal LeaderRoute(LeaderState state, IRpcConnection? connection)
    {
        State = state;
        _connection = connection;
        StreamsCanceled = _streams.Token;
        CallsCanceled = _calls.Token;
    }

    internal LeaderState State { get; }

    internal bool IsLocal => _connection is null;

    /// <summary>Gets whether calls go through another manager that forwards them to the leader.</summary>
    internal bool IsDetour { get; init; }

    /// <summary>Gets a non-blocking callback that checks whether the connection is still alive.</summary>
    internal Action Probe { get; init; } = static () => { };

    /// <summary>Gets or sets whether the leader is a SwarmKit manager, in which case node sessions must be forwarded to it.</summary>
    internal bool ServesAllNodes
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    internal CallInvoker Invoker => _connection!.Invoker;

    /// <summary>Canceled when the leader changes and streams must be reopened.</summary>
    internal CancellationToken StreamsCanceled { get; }

    /// <summary>Canceled when calls should stop waiting for the former leader to respond.</summary>
    internal CancellationToken CallsCanceled { get; }

    /// <summary>Cancels all streams after a leader change.</summary>
    internal void CancelStreams() => _streams.Cancel();

    /// <summary>Cancels all in-flight calls and closes the connection.</summary>
    public async ValueTask DisposeAsync()
    {
        _streams.Cancel();
        _calls.Cancel();
        if (_connection is not null)
        {
            await _connection.DisposeAsync();
        }

        // In-flight calls can still read the tokens after disposal.
        _streams.Dispose();
        _calls.Dispose();
    }
}
