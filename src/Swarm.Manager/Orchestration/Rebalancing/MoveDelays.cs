// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// Tracks the cooldown before a node or lease is eligible for an automatic move. The delay doubles with each move, which keeps work from
/// returning to a flapping node. Deterministic and not thread-safe.
/// </summary>
internal sealed class MoveDelays
{
    /// <summary>The initial delay, used when there have been no recent moves.</summary>
    public static readonly TimeSpan InitialDelay = TimeSpan.FromSeconds(10);

    // Caps the delay at about 21 minutes.
    private const int MaxDoublings = 7;

    // The delay resets after this long without a move.
    private static readonly TimeSpan ResetAfter = TimeSpan.FromHours(1);

    private readonly Dictionary<string, (int Moves, DateTimeOffset LastMove, DateTimeOffset End)> _delays = new(
        StringComparer.OrdinalIgnoreCase
    );

    /// <summary>Restarts the delay for a node or lease.</summary>
    /// <param name="name">The node ID or lease name.</param>
    /// <param name="hasMoved">Whether a move triggered the restart.</param>
    public void Start(string name, DateTimeOffset now, bool hasMoved = false)
    {
        (int moves, DateTimeOffset lastMove, _) = _delays.GetValueOrDefault(name);
        moves = Math.Min((now - lastMove < ResetAfter ? moves : 0) + (hasMoved ? 1 : 0), MaxDoublings);
        _delays[name] = (moves, hasMoved ? now : lastMove, now + ExponentialBackoff.GetDelay(InitialDelay, TimeSpan.MaxValue, moves + 1));
    }

    /// <summary>Determines whether a delay is still in effect.</summary>
    public bool IsWaiting(string name, DateTimeOffset now) => _delays.GetValueOrDefault(name).End > now;

    /// <summary>Gets the time the next delay expires, or null if none is in effect.</summary>
    public DateTimeOffset? GetNextExpiry(DateTimeOffset now) => _delays.Values.Min(d => d.End > now ? d.End : (DateTimeOffset?)null);

    /// <summary>Stops tracking a node or lease.</summary>
    public void Remove(string name) => _delays.Remove(name);
}
