// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Rpc;

namespace Swarm.Manager.Internal;

/// <summary>Finds the route to the current leader, for calls that this manager makes itself. Thread-safe.</summary>
internal interface ILeaderRoutes
{
    /// <summary>Raised after the leader has changed. Handlers must return immediately.</summary>
    event EventHandler? Changed;

    /// <summary>The route. Null if there is no leader.</summary>
    LeaderRoute? Current { get; }

    /// <summary>Waits before the next attempt to call the leader, or until a token is cancelled. Does not throw.</summary>
    Task PauseAsync(CancellationToken end);
}

/// <summary>
/// The route of calls during one leadership term: to this manager, or to another manager over a separate connection. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class LeaderRoute : IAsyncDisposable
{
    private readonly CancellationTokenSource _streams = new();
    private readonly CancellationTokenSource _calls = new();
    private readonly IRpcConnection? _connection;

    internal LeaderRoute(LeaderState state, IRpcConnection? connection)
    {
        State = state;
        _connection = connection;
        StreamsEnd = _streams.Token;
        CallsEnd = _calls.Token;
    }

    internal LeaderState State { get; }

    internal bool IsLocal => _connection is null;

    /// <summary>Gets whether the route leads to a manager that passes the calls on to the leader.</summary>
    internal bool IsDetour { get; init; }

    /// <summary>Gets the action that checks whether the connection is still alive. It returns immediately.</summary>
    internal Action Probe { get; init; } = static () => { };

    /// <summary>True if the leader is a SwarmKit manager, so that the sessions of nodes must be forwarded to it.</summary>
    internal bool ServesAllNodes
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    internal CallInvoker Invoker => _connection!.Invoker;

    /// <summary>Cancelled when there is a new leader. Streams must then be opened again.</summary>
    internal CancellationToken StreamsEnd { get; }

    /// <summary>Cancelled when calls must no longer wait for responses of this former leader.</summary>
    internal CancellationToken CallsEnd { get; }

    /// <summary>Ends all streams, because there is a new leader.</summary>
    internal void End() => _streams.Cancel();

    /// <summary>Ends all calls in progress and closes the connection.</summary>
    public async ValueTask DisposeAsync()
    {
        _streams.Cancel();
        _calls.Cancel();
        if (_connection is not null)
        {
            await _connection.DisposeAsync();
        }

        // Calls in progress can still read the tokens after this.
        _streams.Dispose();
        _calls.Dispose();
    }
}
