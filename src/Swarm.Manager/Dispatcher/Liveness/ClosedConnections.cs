// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// Decides that the program of a node has ended: its connection closed, and the node did not connect again within one second. The kernel
/// closes the connections of a process that dies, so this is known long before heartbeats are missing. Deterministic state machine without
/// clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Connections also close for other reasons. In case of doubt, this class decides nothing, and missing heartbeats decide later.
/// <list type="bullet">
/// <item>The second starts again when another node loses its connection or returns. After a reset of many connections, some nodes are slow.</item>
/// <item>It also starts again if a timer is late. This manager was paused or overloaded, so new connections may be waiting.</item>
/// <item>Most of the other nodes must be connected. Otherwise the reason is probably the network.</item>
/// </list>
/// </remarks>
internal sealed class ClosedConnections
{
    // The second has several steps. One long timer would not show a pause that ends shortly after the timer is due.
    private const int Steps = 4;
    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(250);

    // The key is the node id. The value is true if the closed connection can mean that the program has ended.
    private readonly SortedDictionary<string, bool> _missing = new(StringComparer.Ordinal);
    private int _stepsLeft;

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>The connection of a node closed without an announcement.</summary>
    /// <param name="mayHaveEnded">False if the node only counts as missing, and is never a result of <see cref="OnTimer"/>.</param>
    public void Add(string nodeId, bool mayHaveEnded, DateTimeOffset now)
    {
        _missing[nodeId] = mayHaveEnded;
        Wait(Steps, now);
    }

    /// <summary>A node connected, is DOWN, or was removed.</summary>
    public void Remove(string nodeId, DateTimeOffset now)
    {
        if (_missing.Remove(nodeId))
        {
            Wait(Steps, now);
        }
    }

    /// <summary>Processes the timer if it is due.</summary>
    /// <param name="connectedNodes">The number of nodes with an open session stream.</param>
    /// <returns>The nodes whose programs have ended.</returns>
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
        string[] ended = connectedNodes > otherMissingNodes ? [.. _missing.Where(static n => n.Value).Select(static n => n.Key)] : [];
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
