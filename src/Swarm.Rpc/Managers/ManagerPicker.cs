// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Rpc;

/// <summary>
/// Picks a manager to call by weighted random selection, using SwarmKit's "remotes" algorithm. Each observation moves a manager's weight
/// halfway toward the observed value, within ±<see cref="MaxWeight"/>. Managers with a zero or negative weight are almost never picked
/// while others are available.
/// </summary>
/// <param name="random">The source of random numbers.</param>
/// <remarks>Deterministic: the same calls with the same seed select the same managers. Not thread-safe.</remarks>
public sealed class ManagerPicker(SeededRandom random)
{
    /// <summary>The weight of an observation: +10 for a success, −10 for a failure.</summary>
    public const int ObservationWeight = 10;

    /// <summary>The maximum absolute value of a weight.</summary>
    internal const int MaxWeight = 256;

    /// <summary>The maximum number of managers tracked. Additional managers are ignored.</summary>
    internal const int MaxPeers = 256;

    private const double Smoothing = 0.5;

    // Gives managers with zero weight a small, equal chance of being picked.
    private const double Bias = 0.001;

    private readonly List<(ManagerPeer Peer, int Weight)> _peers = [];

    /// <summary>Gets the known managers and their weights, in insertion order.</summary>
    public IReadOnlyList<(ManagerPeer Peer, int Weight)> Peers => _peers;

    /// <summary>Records an observed weight, for example from a manager list.</summary>
    /// <param name="peer">The manager, which is added if not already known.</param>
    public void Observe(ManagerPeer peer, int weight)
    {
        int bounded = Math.Clamp(weight, -MaxWeight, MaxWeight);
        int at = _peers.FindIndex(p => p.Peer == peer);
        if (at >= 0)
        {
            double smooth = (Smoothing * bounded) + ((1 - Smoothing) * _peers[at].Weight);
            _peers[at] = (peer, (int)Math.Clamp(smooth, -MaxWeight, MaxWeight));
        }
        else if (_peers.Count < MaxPeers)
        {
            _peers.Add((peer, bounded));
        }
    }

    /// <summary>Records that a call to a manager succeeded.</summary>
    public void ObserveSuccess(ManagerPeer peer) => ObserveKnown(peer, ObservationWeight);

    /// <summary>Records that a manager was unreachable or that a call to it failed.</summary>
    public void ObserveFailure(ManagerPeer peer) => ObserveKnown(peer, -ObservationWeight);

    /// <summary>
    /// Replaces the known managers with a list received from a manager, recording its weights as observations. An empty list is ignored.
    /// </summary>
    /// <param name="managers">The new manager list.</param>
    public void Replace(IEnumerable<WeightedPeer> managers)
    {
        List<(ManagerPeer Peer, int Weight)> given =
        [
            .. managers
                .Where(m => m.Peer is { Addr.Length: > 0 })
                .Select(m => (new ManagerPeer(m.Peer.NodeId, m.Peer.Addr), (int)Math.Clamp(m.Weight, -MaxWeight, MaxWeight))),
        ];
        if (given.Count == 0)
        {
            return;
        }

        _peers.RemoveAll(known => !given.Any(g => g.Peer == known.Peer));
        foreach ((ManagerPeer peer, int weight) in given)
        {
            Observe(peer, weight);
        }
    }

    /// <summary>Removes a manager.</summary>
    public void Remove(ManagerPeer peer) => _peers.RemoveAll(p => p.Peer == peer);

    /// <summary>Selects a manager at random, in proportion to the weights.</summary>
    /// <param name="exclude">The managers that must not be selected.</param>
    /// <returns>The selected manager, or null if none is available.</returns>
    public ManagerPeer? Pick(params ReadOnlySpan<ManagerPeer> exclude)
    {
        double total = 0;
        foreach ((ManagerPeer peer, int weight) in _peers)
        {
            total += exclude.Contains(peer) ? 0 : Chance(weight);
        }

        double point = random.NextDouble() * total;
        ManagerPeer? last = null;
        foreach ((ManagerPeer peer, int weight) in _peers)
        {
            if (exclude.Contains(peer))
            {
                continue;
            }

            last = peer;
            point -= Chance(weight);
            if (point < 0)
            {
                break;
            }
        }

        return last;
    }

    private static double Chance(int weight) => Math.Max(weight, 0) + Bias;

    private void ObserveKnown(ManagerPeer peer, int weight)
    {
        if (_peers.Exists(p => p.Peer == peer))
        {
            Observe(peer, weight);
        }
    }
}
