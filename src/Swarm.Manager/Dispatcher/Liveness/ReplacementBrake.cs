// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// Delays marking nodes DOWN when many go missing together. An overloaded manager or a network fault is then the likelier cause, and
/// replacing their tasks would duplicate healthy ones and add load. Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Overdue nodes are held for as long as others keep returning, and then released at a fixed rate, like the eviction rate of Kubernetes'
/// node lifecycle controller. Only a node's first return counts, so a flapping node cannot keep the brake on.
/// </remarks>
internal sealed class ReplacementBrake
{
    /// <summary>The number of missing nodes that never counts as a mass failure, whatever the size of the cluster.</summary>
    public const int FewNodes = 10;

    private const int MassFailurePercent = 5;
    private const int ReleasePercent = 1;

    private static readonly TimeSpan ReleaseInterval = TimeSpan.FromSeconds(1);

    // Agents back off for at most 8 seconds, so a healthy node connects this soon after the manager has room for it.
    private static readonly TimeSpan StragglerWait = TimeSpan.FromSeconds(10);

    // A manager that is short of CPU has to clean up the old connections before the first node can return.
    private static readonly TimeSpan MassFailureWait = TimeSpan.FromSeconds(30);

    // Keyed by node ID, and ordered by when the node became overdue.
    private readonly TimerQueue<string> _held = new();
    private readonly HashSet<string> _returned = new(StringComparer.Ordinal);
    private DateTimeOffset? _progressAt;

    /// <summary>Gets the number of overdue nodes that are not yet DOWN.</summary>
    public int HeldNodes => _held.Count;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Decides what happens to a node that has missed its deadline.</summary>
    /// <param name="missing">The number of nodes that are disconnected or late, not counting those held.</param>
    /// <param name="nodes">The size of the cluster.</param>
    /// <returns>False if the node must be marked DOWN now.</returns>
    public bool TryHold(string nodeId, int missing, int nodes, DateTimeOffset now)
    {
        if (!Engage(missing, nodes, now))
        {
            return false;
        }

        _held.Set(nodeId, now);
        NextTimer ??= now + ReleaseInterval;
        return true;
    }

    public bool IsHeld(string nodeId) => _held.IsSet(nodeId);

    /// <summary>Records that a missing node has reconnected.</summary>
    /// <param name="missing">The number of nodes that are still disconnected, not counting those held.</param>
    /// <param name="nodes">The size of the cluster.</param>
    public void OnReturned(string nodeId, int missing, int nodes, DateTimeOffset now)
    {
        if (Engage(missing, nodes, now) && _returned.Add(nodeId))
        {
            _progressAt = now;
        }

        Remove(nodeId);
    }

    /// <summary>Restarts the wait after this manager stalled, since no node could return in that time.</summary>
    public void OnStalled(DateTimeOffset now)
    {
        _progressAt = now;
        _returned.Clear();
    }

    public void Remove(string nodeId)
    {
        _held.Cancel(nodeId);
        NextTimer = HeldNodes > 0 ? NextTimer : null;
    }

    /// <summary>Processes the timer if it is due.</summary>
    /// <param name="missing">The number of nodes that are disconnected, not counting those held.</param>
    /// <param name="nodes">The size of the cluster.</param>
    /// <returns>The nodes to mark DOWN.</returns>
    public IReadOnlyList<string> OnTimer(int missing, int nodes, DateTimeOffset now)
    {
        if (!(NextTimer <= now))
        {
            return [];
        }

        bool isMass = IsMassFailure(missing, nodes);
        bool hasWaited = now - _progressAt >= (isMass ? MassFailureWait : StragglerWait);
        int limit = isMass ? Math.Max(1, nodes * ReleasePercent / 100) : HeldNodes;
        var released = new List<string>();
        while (hasWaited && released.Count < limit && _held.TryTakeDue(now, out string nodeId))
        {
            released.Add(nodeId);
        }

        NextTimer = HeldNodes > 0 ? now + ReleaseInterval : null;
        return released;
    }

    private bool IsMassFailure(int missing, int nodes) => missing + HeldNodes > Math.Max(FewNodes, nodes * MassFailurePercent / 100);

    // The brake stays on for the last few nodes of a recovery, which are only waiting for their backoff to end.
    private bool Engage(int missing, int nodes, DateTimeOffset now)
    {
        if (HeldNodes > 0 || now - _progressAt < StragglerWait)
        {
            return true;
        }

        _returned.Clear();
        _progressAt = IsMassFailure(missing, nodes) ? now : null;
        return _progressAt is not null;
    }
}
