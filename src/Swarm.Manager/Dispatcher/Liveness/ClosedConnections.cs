// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// Infers that a node's process has exited when its connection closes and it does not reconnect within one second. The kernel closes a dead
/// process's connections, so this is much faster than a heartbeat timeout. Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Connections close for other reasons too, so ambiguous cases are left to the heartbeat timeout.
/// <list type="bullet">
/// <item>The wait restarts when another node disconnects or reconnects, because some nodes are slow to return after a mass reset.</item>
/// <item>It also restarts if the timer fires late, because a paused or overloaded manager may have connections queued.</item>
/// <item>Most other nodes must be connected. Otherwise, the network is the likely cause.</item>
/// <item>Only a few nodes may have been missing at once. Otherwise, the last ones may still be queued or backing off.</item>
/// </list>
/// </remarks>
internal sealed class ClosedConnections
{
    // Wait in several steps, because a single timer would miss a stall that finishes just after its due time.
    private const int Steps = 4;
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

    // Keyed by node ID. The value is true if the disconnect could indicate a process exit.
    private readonly SortedDictionary<string, bool> _missing = new(StringComparer.Ordinal);
    private int _stepsLeft;
    private int _mostMissing;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Records that a node's connection closed unexpectedly.</summary>
    /// <param name="mayHaveEnded">False to count the node as missing without ever returning it from <see cref="OnTimer"/>.</param>
    public void Add(string nodeId, bool mayHaveEnded, DateTimeOffset now)
    {
        _mostMissing = _missing.Count == 0 ? 0 : _mostMissing;
        _missing[nodeId] = mayHaveEnded;
        _mostMissing = Math.Max(_mostMissing, _missing.Count);
        Wait(Steps, now);
    }

    /// <summary>Stops tracking a node that reconnected, went DOWN, or was removed.</summary>
    public void Remove(string nodeId, DateTimeOffset now)
    {
        if (_missing.Remove(nodeId))
        {
            Wait(Steps, now);
        }
    }

    /// <summary>Processes the timer if it is due.</summary>
    /// <param name="connectedNodes">The number of nodes with an open session stream.</param>
    /// <returns>The nodes whose processes are presumed to have exited.</returns>
    public IReadOnlyList<string> OnTimer(int connectedNodes, DateTimeOffset now)
    {
        if (NextTimer is not { } due || due > now)
        {
            return [];
        }

        Wait(now - due > Step ? Steps : _stepsLeft - 1, now);
        if (_stepsLeft > 0)
        {
            return [];
        }

        int otherMissingNodes = _missing.Count - 1;
        bool isIsolated = connectedNodes > otherMissingNodes && _mostMissing <= ReplacementBrake.FewNodes;
        string[] ended = isIsolated ? [.. _missing.Where(static n => n.Value).Select(static n => n.Key)] : [];
        _missing.Clear();
        NextTimer = null;
        return ended;
    }

    private void Wait(int steps, DateTimeOffset now)
    {
        _stepsLeft = steps;
        NextTimer = _missing.Count > 0 ? now + Step : null;
    }
}
