// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client.Internal;

/// <summary>
/// A cluster connection that stays with one manager while it responds, and otherwise fails over to the next. Thread-safe.
/// </summary>
/// <remarks>
/// A call is retried on the next manager if it is read-only or was not executed. Server streams fail over until their first message
/// arrives. Client streams do not fail over.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ClusterConnection : IRpcConnection
{
    // Searching for a leader can stall on every unresponsive manager, so most stale reads skip the search.
    private const int StaleReadsPerSearch = 10;

    // An address can leave the list while its manager is healthy, for example when a host name gives way to an IP address. Closing its
    // connection right away would abort calls and tunnels.
    private const int MaxFormerConnections = 16;

    private readonly Lock _gate = new();
    private readonly Dictionary<string, IRpcConnection> _connections = new(StringComparer.Ordinal);
    private readonly IRpcConnector _connector;
    private readonly Func<IReadOnlyList<string>> _managers;
    private string _current = "";
    private int _staleReads;
    private bool _disposed;

    /// <summary>Creates a connection that is opened lazily on the first call.</summary>
    /// <param name="connector">Connects to one manager.</param>
    /// <param name="managers">
    /// Returns the manager addresses, as HOST:PORT. Invoked for every call, on any thread; exceptions propagate to that call. Connections
    /// to managers no longer in the list are closed once there are more than 16.
    /// </param>
    public ClusterConnection(IRpcConnector connector, Func<IReadOnlyList<string>> managers)
    {
        ArgumentNullException.ThrowIfNull(connector);
        ArgumentNullException.ThrowIfNull(managers);
        _connector = connector;
        _managers = managers;
        Invoker = new FailoverCallInvoker(this);
    }

    /// <inheritdoc/>
    public CallInvoker Invoker { get; }

    internal bool IsDisposed => Volatile.Read(ref _disposed);

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        IRpcConnection[] all;
        lock (_gate)
        {
            _disposed = true;
            all = [.. _connections.Values];
            _connections.Clear();
        }

        foreach (IRpcConnection connection in all)
        {
            await connection.DisposeAsync();
        }
    }

    /// <summary>Gets the managers in the order that a new call should try them. Never empty.</summary>
    internal IReadOnlyList<string> GetOrder()
    {
        IReadOnlyList<string> all = _managers();
        if (all.Count == 0)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "no manager addresses are known");
        }

        lock (_gate)
        {
            CloseUnknown(all);
            int first = Math.Max(0, IndexOf(all, _current));
            return [.. all.Skip(first), .. all.Take(first)];
        }
    }

    /// <summary>Gets the call invoker for one manager.</summary>
    internal CallInvoker Connect(string address)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (!_connections.TryGetValue(address, out IRpcConnection? connection))
            {
                connection = _connector.Connect(address, SwarmRoleNames.Manager);
                _connections.Add(address, connection);
            }

            return connection.Invoker;
        }
    }

    /// <summary>Makes subsequent calls start with the next manager.</summary>
    /// <param name="order">The list returned by <see cref="GetOrder"/>.</param>
    /// <param name="failed">The manager that did not respond.</param>
    internal void FailOver(IReadOnlyList<string> order, string failed)
    {
        lock (_gate)
        {
            if (_current.Length == 0 || _current == failed)
            {
                _current = order[(IndexOf(order, failed) + 1) % order.Count];
            }
        }
    }

    /// <summary>Makes subsequent calls start with the given manager.</summary>
    /// <param name="manager">A manager that has a leader.</param>
    internal void Use(string manager)
    {
        lock (_gate)
        {
            _current = manager;
        }
    }

    /// <summary>Decides whether to try the other managers after a stale read. True the first time, and periodically after that.</summary>
    internal bool ShouldSearchForLeader() => Interlocked.Increment(ref _staleReads) % StaleReadsPerSearch == 1;

    // The caller must hold _gate.
    private void CloseUnknown(IReadOnlyList<string> all)
    {
        if (_connections.Count <= all.Count + MaxFormerConnections)
        {
            return;
        }

        foreach (string address in _connections.Keys.Except(all).ToList())
        {
            _connections.Remove(address, out IRpcConnection? connection);
            _ = connection!.DisposeAsync().AsTask();
        }
    }

    private static int IndexOf(IReadOnlyList<string> all, string address)
    {
        for (int i = 0; i < all.Count; i++)
        {
            if (all[i] == address)
            {
                return i;
            }
        }

        return -1;
    }
}
