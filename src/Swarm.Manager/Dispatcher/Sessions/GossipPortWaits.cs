// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// The workers that must not get their network keys yet. A Docker Engine starts its gossip as soon as it has the keys. If this fails, it
/// tries again only after a minute, or never. So a new engine gets the keys after all managers had time to see the new worker, and its
/// tasks after the keys. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>An engine on the machine of a manager needs the gossip port. The manager closes it in this time.</item>
/// <item>The first engines of a cluster find each other through the managers, which do not listen before.</item>
/// <item>An engine must know its address in the network for published ports before it starts its gossip.</item>
/// </list>
/// </remarks>
/// <param name="delay">The time for the managers, after the status of the worker is stored.</param>
internal sealed class GossipPortWaits(TimeSpan delay)
{
    private readonly TimerQueue<string> _timers = new();
    private readonly HashSet<string> _notStored = new(StringComparer.Ordinal);

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => _timers.Next;

    /// <summary>Processes a new session.</summary>
    /// <param name="stored">The stored node, before the new status is written.</param>
    /// <param name="description">The new description, or null.</param>
    /// <param name="addr">The address of the node.</param>
    /// <returns>True if the node must wait for its keys.</returns>
    public bool OnSession(Node stored, NodeDescription? description, string addr, IReadOnlyList<WeightedPeer> managers)
    {
        if (_timers.IsSet(stored.Id))
        {
            // The node connected again while the managers still have time.
            return true;
        }

        _notStored.Remove(stored.Id);
        Node next = stored
            .WithDescription(description ?? stored.Description)
            .WithStatus(new NodeStatus { State = NodeStatus.Types.State.Ready, Addr = addr });
        if (
            DockerWorkers.GetGossipAddress(next) is not { } address
            || address.Equals(DockerWorkers.GetGossipAddress(stored))
            || !(DockerWorkers.IsDockerEngine(next) || managers.Any(m => IsOnMachineOf(m.Peer?.Addr ?? "", address)))
        )
        {
            return false;
        }

        _notStored.Add(stored.Id);
        return true;
    }

    /// <summary>Processes a stored change of a node.</summary>
    public void OnNodeChanged(Node node, DateTimeOffset now)
    {
        if (DockerWorkers.GetGossipAddress(node) is not null && _notStored.Remove(node.Id))
        {
            _timers.Set(node.Id, now + delay);
        }
    }

    /// <summary>Processes all timers that are due.</summary>
    /// <returns>The nodes that can have the keys now.</returns>
    public IReadOnlyList<string> OnTimer(DateTimeOffset now) => _timers.TakeDue(now);

    public void Remove(string nodeId)
    {
        _notStored.Remove(nodeId);
        _timers.Cancel(nodeId);
    }

    /// <summary>Removes all nodes.</summary>
    public void Clear()
    {
        _notStored.Clear();
        _timers.Clear();
    }

    // A manager can also have a host name, and an engine can connect to the manager on its own machine through a loopback address. Waiting
    // for nothing does no harm.
    private static bool IsOnMachineOf(string manager, IPAddress worker) =>
        !IPEndPoint.TryParse(manager, out IPEndPoint? endpoint)
        || endpoint.Address.Equals(worker)
        || (IPAddress.IsLoopback(worker) && !IPAddress.IsLoopback(endpoint.Address));
}
