// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Hosting;

/// <summary>
/// Decides which Docker Engines a manager introduces to each other, and when it must release the gossip port to a local engine.
/// Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Connections are forwarded only between the cluster's workers. A lone worker is forwarded to itself so that its attempt succeeds instead
/// of logging an error every minute.
/// </remarks>
/// <param name="options">The connection limits.</param>
/// <param name="seed">The seed for choosing workers at random.</param>
internal sealed class WorkerIntroduction(WorkerIntroductionOptions options, ulong seed)
{
    /// <summary>The maximum number of peers to try per connection.</summary>
    private const int MaxCandidates = 3;

    private readonly SeededRandom _random = new(seed);

    // Keyed by node ID.
    private readonly Dictionary<string, IPAddress> _workers = new(StringComparer.Ordinal);

    // The distinct addresses. _uses maps each to its index in this list and its worker count.
    private readonly List<IPAddress> _addresses = [];
    private readonly Dictionary<IPAddress, (int Position, int Workers)> _uses = [];
    private readonly Dictionary<IPAddress, int> _connections = [];
    private HashSet<IPAddress> _localAddresses = [];
    private int _total;
    private int _loopbackWorkers;

    /// <summary>Gets whether the cluster has workers to introduce.</summary>
    public bool HasWorkers => _workers.Count > 0;

    /// <summary>
    /// Gets whether the manager should listen on the gossip port. Returns false if there are no workers, or if a local worker needs the
    /// port and will handle introductions itself.
    /// </summary>
    public bool MustListen => HasWorkers && _loopbackWorkers == 0 && !_localAddresses.Any(_uses.ContainsKey);

    /// <summary>Sets the addresses of the manager's machine.</summary>
    /// <param name="addresses">The local addresses. Loopback addresses are always treated as local.</param>
    public void SetLocalAddresses(IEnumerable<IPAddress> addresses) => _localAddresses = [.. addresses];

    /// <summary>Rebuilds the worker list from the full set of nodes.</summary>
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

    /// <summary>Applies a committed node change. Other object types are ignored.</summary>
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

    /// <summary>Decides whether to accept a new connection.</summary>
    /// <param name="caller">The caller's address.</param>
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

    /// <summary>Records that an accepted connection has closed.</summary>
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
            // Move the last address into the vacated slot.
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
