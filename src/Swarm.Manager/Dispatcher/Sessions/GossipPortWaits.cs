// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Withholds network keys from new workers. A Docker Engine starts gossiping as soon as it has the keys, and retries a failure only after a
/// minute, if at all. A new engine therefore gets its keys once all managers have had time to see it, and its tasks after that.
/// Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// <list type="bullet">
/// <item>An engine that shares a machine with a manager needs the gossip port, which the manager releases during the delay.</item>
/// <item>A cluster's first engines discover each other through the managers, which listen only once they see an engine.</item>
/// <item>An engine must know its ingress network address before it starts gossiping.</item>
/// </list>
/// </remarks>
/// <param name="delay">How long to give the managers after the worker's status is stored.</param>
internal sealed class GossipPortWaits(TimeSpan delay)
{
    private readonly TimerQueue<string> _timers = new();
    private readonly HashSet<string> _notStored = new(StringComparer.Ordinal);

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => _timers.Next;

    /// <summary>Processes a new session.</summary>
    /// <param name="stored">The stored node, before the new status is written.</param>
    /// <param name="description">The new description, or null.</param>
    /// <param name="addr">The node's address.</param>
    /// <returns>True if the node must wait for its keys.</returns>
    public bool OnSession(Node stored, NodeDescription? description, string addr, IReadOnlyList<WeightedPeer> managers)
    {
        if (_timers.IsSet(stored.Id))
        {
            // The node reconnected before the delay elapsed.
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

    /// <summary>Starts the delay once the node's new status is committed.</summary>
    public void OnNodeChanged(Node node, DateTimeOffset now)
    {
        if (DockerWorkers.GetGossipAddress(node) is not null && _notStored.Remove(node.Id))
        {
            _timers.Set(node.Id, now + delay);
        }
    }

    /// <summary>Processes all timers that are due.</summary>
    /// <returns>The nodes that can now receive their keys.</returns>
    public IReadOnlyList<string> OnTimer(DateTimeOffset now) => _timers.TakeDue(now);

    public void Remove(string nodeId)
    {
        _notStored.Remove(nodeId);
        _timers.Cancel(nodeId);
    }

    /// <summary>Cancels all pending waits.</summary>
    public void Clear()
    {
        _notStored.Clear();
        _timers.Clear();
    }

    // Assume the same machine if the manager uses a host name or the engine connected over loopback. An unnecessary wait is harmless.
    private static bool IsOnMachineOf(string manager, IPAddress worker) =>
        !IPEndPoint.TryParse(manager, out IPEndPoint? endpoint)
        || endpoint.Address.Equals(worker)
        || (IPAddress.IsLoopback(worker) && !IPAddress.IsLoopback(endpoint.Address));
}
