// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>
/// Reports the changes of a follower's sessions to the leader, and notices when the leader no longer responds. One report is in flight.
/// Meanwhile, the changes of each node are combined. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="heartbeats">Knows the heartbeat period.</param>
/// <param name="outputs">Receives the reports.</param>
internal sealed class LeaderReports(Heartbeats heartbeats, DispatcherOutputs outputs)
{
    private readonly Queue<NodeSession> _changed = new();
    private readonly HashSet<NodeSession> _isQueued = [];
    private bool _isOpen;

    // Null while a report is in flight, or the link is closed.
    private DateTimeOffset? _nextReport;
    private DateTimeOffset? _deadline;

    // The version that the leader had at an earlier response.
    private ulong _awaitedIndex;

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_nextReport, _deadline);

    /// <summary>Starts to wait for a leader, unless this manager already waits.</summary>
    public void ExpectLeader(DateTimeOffset now) => _deadline ??= now + heartbeats.Period;

    /// <summary>A link to the leader is open. The leader knows nothing about earlier links.</summary>
    public void OnOpened(IEnumerable<NodeSession> connected, DateTimeOffset now)
    {
        _isOpen = true;
        ExpectLeader(now);
        foreach (NodeSession session in connected)
        {
            session.IsReported = false;
            Add(session);
        }

        Send();
    }

    /// <summary>Reports the state of a session. Does nothing without a link, because the next link reports all connected sessions.</summary>
    public void Add(NodeSession session)
    {
        if (_isOpen && _isQueued.Add(session))
        {
            _changed.Enqueue(session);
            if (_nextReport is not null)
            {
                Send();
            }
        }
    }

    /// <summary>Processes the response to a report.</summary>
    /// <param name="leaderIndex">The version of the leader's state.</param>
    /// <param name="ownIndex">The version of this manager's state.</param>
    /// <returns>True if this manager may serve nodes. A manager that stays behind would not send them their new tasks.</returns>
    public bool OnResponse(ulong leaderIndex, ulong ownIndex, DateTimeOffset now)
    {
        if (!_isOpen)
        {
            return false;
        }

        _nextReport = now + heartbeats.ReportPeriod;
        if (_changed.Count > 0)
        {
            Send();
        }

        if (ownIndex < _awaitedIndex)
        {
            return false;
        }

        // The leader can fail just before the next report.
        _awaitedIndex = leaderIndex;
        _deadline = now + heartbeats.ReportPeriod + heartbeats.Period;
        return true;
    }

    /// <summary>The link has ended. This manager continues to wait for a leader.</summary>
    public void OnClosed()
    {
        _isOpen = false;
        _nextReport = null;
        _changed.Clear();
        _isQueued.Clear();
    }

    /// <summary>Closes the link and stops waiting. The leader then no longer expects this manager to watch any node.</summary>
    public void Stop()
    {
        if (_isOpen)
        {
            outputs.Add(new DispatcherOutput.CloseLink());
        }

        OnClosed();
        _deadline = null;
    }

    /// <summary>Processes all timers that are due.</summary>
    /// <returns>False if no leader has responded for one heartbeat period.</returns>
    public bool OnTimer(DateTimeOffset now)
    {
        if (_deadline <= now)
        {
            return false;
        }

        if (_nextReport <= now)
        {
            Send();
        }

        return true;
    }

    private void Send()
    {
        var report = new ServedNodeChanges();
        for (int bytes = 0; bytes < DispatcherOptions.MaxWriteBytes && _changed.TryDequeue(out NodeSession? session); )
        {
            _isQueued.Remove(session);
            ServedNodeChange change = session.TakeChange();
            report.Changes.Add(change);
            bytes += change.CalculateSize();
        }

        _nextReport = null;
        outputs.Add(new DispatcherOutput.Report(report));
    }
}
