// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager.Internal;

/// <summary>
/// Decides which Docker Engines a manager introduces to each other, and when it must leave the port to an engine on its own machine.
/// Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Only workers of the cluster are forwarded, and only to other workers. If there is no other worker, the caller is forwarded to itself: its
/// attempt then succeeds, and it does not log errors every minute.
/// </remarks>
/// <param name="options">Settings. They must be valid.</param>
/// <param name="seed">Seed for the random order of the workers.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WorkerIntroduction(WorkerIntroductionOptions options, ulong seed)
{
    /// <summary>The maximum number of other workers for one connection.</summary>
    private const int MaxCandidates = 3;

    private readonly SeededRandom _random = new(seed);

    // Node → its address.
    private readonly Dictionary<string, IPAddress> _workers = new(StringComparer.Ordinal);

    // Each address once. The dictionary has its position in the list, and its number of workers.
    private readonly List<IPAddress> _addresses = [];
    private readonly Dictionary<IPAddress, (int Position, int Workers)> _uses = [];
    private readonly Dictionary<IPAddress, int> _connections = [];
    private HashSet<IPAddress> _own = [];
    private int _total;
    private int _loopbackWorkers;

    /// <summary>Gets whether the cluster has workers to introduce.</summary>
    public bool HasWorkers => _workers.Count > 0;

    /// <summary>
    /// Gets whether the manager must listen. False if there are no workers to introduce, or if a worker on the same machine needs the port.
    /// That worker then introduces the others itself.
    /// </summary>
    public bool MustListen => HasWorkers && _loopbackWorkers == 0 && !_own.Any(_uses.ContainsKey);

    /// <summary>Sets the addresses of the manager's machine.</summary>
    /// <param name="addresses">All addresses. Loopback addresses are always included.</param>
    public void SetOwnAddresses(IEnumerable<IPAddress> addresses) => _own = [.. addresses];

    /// <summary>Processes the complete state.</summary>
    public void Reset(IEnumerable<Node> nodes)
    {
        ArgumentNullException.ThrowIfNull(nodes);
        _workers.Clear();
        _addresses.Clear();
        _uses.Clear();
        _loopbackWorkers = 0;
        foreach (Node node in nodes)
        {
            Update(node);
        }
    }

    /// <summary>Processes a committed change. Ignores changes of other objects than nodes.</summary>
    public void OnChanged(in StoreChange change)
    {
        if (change.New is Node node)
        {
            Update(node);
        }
        else if (change.Old is Node removed)
        {
            Remove(removed.Id);
        }
    }

    /// <summary>Decides about a new connection.</summary>
    /// <param name="caller">The address of the caller.</param>
    /// <param name="candidates">The addresses to forward the connection to, best first. Empty unless the connection is accepted.</param>
    /// <returns>The decision.</returns>
    public IntroductionResult Open(IPAddress caller, out IReadOnlyList<IPAddress> candidates)
    {
        ArgumentNullException.ThrowIfNull(caller);
        candidates = [];
        if (!_uses.ContainsKey(caller))
        {
            return IntroductionResult.Unknown;
        }

        int open = _connections.GetValueOrDefault(caller);
        if (open >= options.MaxConnectionsPerWorker || _total >= options.MaxConnections)
        {
            return IntroductionResult.TooManyConnections;
        }

        _connections[caller] = open + 1;
        _total++;
        candidates = [.. Choose(caller), caller];
        return IntroductionResult.Accepted;
    }

    /// <summary>Processes the end of an accepted connection.</summary>
    public void Close(IPAddress caller)
    {
        ArgumentNullException.ThrowIfNull(caller);
        int open = _connections.GetValueOrDefault(caller);
        if (open == 0)
        {
            return;
        }

        _total--;
        if (open == 1)
        {
            _connections.Remove(caller);
        }
        else
        {
            _connections[caller] = open - 1;
        }
    }

    private void Update(Node node)
    {
        Remove(node.Id);
        if (DockerWorkers.GetGossipAddress(node) is not { } address)
        {
            return;
        }

        _workers.Add(node.Id, address);
        _loopbackWorkers += IPAddress.IsLoopback(address) ? 1 : 0;
        (int position, int workers) = _uses.GetValueOrDefault(address, (_addresses.Count, 0));
        _uses[address] = (position, workers + 1);
        if (workers == 0)
        {
            _addresses.Add(address);
        }
    }

    private void Remove(string nodeId)
    {
        if (!_workers.Remove(nodeId, out IPAddress? address))
        {
            return;
        }

        _loopbackWorkers -= IPAddress.IsLoopback(address) ? 1 : 0;
        (int position, int workers) = _uses[address];
        _uses[address] = (position, workers - 1);
        if (workers == 1)
        {
            // The last address takes the free position.
            IPAddress last = _addresses[position] = _addresses[^1];
            _uses[last] = (position, _uses[last].Workers);
            _addresses.RemoveAt(_addresses.Count - 1);
            _uses.Remove(address);
        }
    }

    private List<IPAddress> Choose(IPAddress caller)
    {
        var chosen = new List<IPAddress>(MaxCandidates);
        while (chosen.Count < Math.Min(MaxCandidates, _addresses.Count - 1))
        {
            IPAddress next = _addresses[_random.Next(_addresses.Count)];
            if (!next.Equals(caller) && !chosen.Contains(next))
            {
                chosen.Add(next);
            }
        }

        return chosen;
    }
}
