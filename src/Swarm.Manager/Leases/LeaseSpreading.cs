// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Moves leases from nodes with many leases to nodes with few leases, one at a time. Deterministic state machine without clock or I/O. Not
/// thread-safe.
/// </summary>
/// <remarks>
/// It never ends a lease. It asks the holder to release the lease, and then lets only the selected node take it. So a mistake here can
/// delay work, but cannot run it twice. It knows only the requests of this leadership term.
/// </remarks>
internal sealed class LeaseSpreading
{
    /// <summary>After this time without a request, a node does not take part.</summary>
    public static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(5);

    // After this time, work that has not stopped no longer delays other moves.
    private static readonly TimeSpan MaxMoveTime = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<string, Candidate> _nodes = new(StringComparer.Ordinal);
    private readonly MoveDelays _delays = new();
    private Move? _move;

    /// <summary>Gets whether a program may take a lease that is free.</summary>
    public bool MayTake(string name, LeaseHolder caller, DateTimeOffset now)
    {
        if (GetMove(now) is not { } move)
        {
            return true;
        }

        bool isMoving = move.Name.Equals(name, StringComparison.OrdinalIgnoreCase);
        return !isMoving || move.To == caller;
    }

    /// <summary>Records the result of a request.</summary>
    /// <param name="caller">The program.</param>
    /// <param name="held">The leases that it holds now.</param>
    /// <param name="movable">The leases that may move to or from it.</param>
    /// <param name="now">The time at which the request was received.</param>
    /// <returns>The lease that the caller must release. Empty if there is none.</returns>
    public string Report(LeaseHolder caller, IReadOnlyList<string> held, IEnumerable<string> movable, DateTimeOffset now)
    {
        Candidate? before = Find(caller, now);
        if (before is null)
        {
            foreach (Candidate absent in _nodes.Values.Where(n => !n.IsPresent(now)).ToList())
            {
                _nodes.Remove(absent.Holder.NodeId);
            }
        }

        _nodes[caller.NodeId] = new Candidate(caller, held, new(movable, StringComparer.OrdinalIgnoreCase), before?.Since ?? now, now);
        foreach (string name in held.Except(before?.Held ?? []))
        {
            _delays.Start(name, now);
        }

        _move = GetMove(now);
        if (_move is null && held.Count > 1)
        {
            _move = FindMove(now);
            if (_move is not null)
            {
                _delays.Start(_move.Name, now, hasMoved: true);
            }
        }

        return _move is { } move && move.From == caller && held.Contains(move.Name) ? move.Name : "";
    }

    private Candidate? Find(LeaseHolder holder, DateTimeOffset now) =>
        _nodes.GetValueOrDefault(holder.NodeId) is { } node && node.Holder == holder && node.IsPresent(now) ? node : null;

    // A move ends when its target has the lease, or can no longer take it.
    private Move? GetMove(DateTimeOffset now)
    {
        if (_move is not { } move || now >= move.End)
        {
            return null;
        }

        if (Find(move.To, now) is not { } target)
        {
            return null;
        }

        bool canTake = target.Movable.Contains(move.Name);
        bool hasTaken = target.Held.Contains(move.Name, StringComparer.OrdinalIgnoreCase);
        return canTake && !hasTaken ? move : null;
    }

    // The source must hold at least two leases more than the target. With only one more, the target would then have one more than the
    // source, and the leases would be spread no better.
    private Move? FindMove(DateTimeOffset now)
    {
        Candidate[] nodes =
        [
            .. _nodes.Values.Where(n => n.IsPresent(now) && now - n.Since >= MoveDelays.First).OrderBy(static n => n.Held.Count),
        ];
        return (
            from source in nodes.OrderByDescending(static n => n.Held.Count)
            from target in nodes.TakeWhile(n => n.Held.Count + 2 <= source.Held.Count)
            from name in source.Held
            where source.Movable.Contains(name) && target.Movable.Contains(name) && !_delays.IsWaiting(name, now)
            select new Move(name, source.Holder, target.Holder, now + MaxMoveTime)
        ).FirstOrDefault();
    }

    private sealed record Candidate(
        LeaseHolder Holder,
        IReadOnlyList<string> Held,
        HashSet<string> Movable,
        DateTimeOffset Since,
        DateTimeOffset LastRequest
    )
    {
        public bool IsPresent(DateTimeOffset now) => now - LastRequest <= MaxSilence;
    }

    private sealed record Move(string Name, LeaseHolder From, LeaseHolder To, DateTimeOffset End);
}
