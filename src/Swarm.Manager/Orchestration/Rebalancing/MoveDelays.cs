// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// Decides how long a node or a lease waits before it takes part in an automatic move. Each move doubles the next delay. So work does not
/// follow a node that fails again and again. Deterministic. Not thread-safe.
/// </summary>
internal sealed class MoveDelays
{
    /// <summary>The delay without earlier moves.</summary>
    public static readonly TimeSpan First = TimeSpan.FromSeconds(10);

    // The longest delay is about 21 minutes.
    private const int MaxDoublings = 7;

    // After this time without a move, the delay is the first delay again.
    private static readonly TimeSpan Memory = TimeSpan.FromHours(1);

    private readonly Dictionary<string, (int Moves, DateTimeOffset LastMove, DateTimeOffset End)> _delays = new(
        StringComparer.OrdinalIgnoreCase
    );

    /// <summary>Starts the delay of a node or a lease again.</summary>
    /// <param name="name">The id of the node, or the name of the lease.</param>
    /// <param name="hasMoved">Whether the reason is a move.</param>
    public void Start(string name, DateTimeOffset now, bool hasMoved = false)
    {
        (int moves, DateTimeOffset lastMove, _) = _delays.GetValueOrDefault(name);
        moves = Math.Min((now - lastMove < Memory ? moves : 0) + (hasMoved ? 1 : 0), MaxDoublings);
        _delays[name] = (moves, hasMoved ? now : lastMove, now + ExponentialBackoff.GetDelay(First, TimeSpan.MaxValue, moves + 1));
    }

    /// <summary>Gets whether a delay has not ended.</summary>
    public bool IsWaiting(string name, DateTimeOffset now) => _delays.GetValueOrDefault(name).End > now;

    /// <summary>Gets the time at which the next delay ends. Null if nothing waits.</summary>
    public DateTimeOffset? GetNextEnd(DateTimeOffset now) => _delays.Values.Min(d => d.End > now ? d.End : (DateTimeOffset?)null);

    /// <summary>Forgets a node or a lease.</summary>
    public void Remove(string name) => _delays.Remove(name);
}
