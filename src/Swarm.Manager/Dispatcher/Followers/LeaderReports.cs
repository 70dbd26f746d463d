// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Manager;

/// <summary>
/// Reports a follower's session changes to the leader and detects when the leader stops responding. Only one report is in flight at a time;
/// further changes are coalesced per node. This is a deterministic state machine with no clock or I/O. It is not thread-safe.
/// </summary>
/// <param name="heartbeats">Provides the heartbeat period.</param>
/// <param name="sessions">Provides the number of late nodes.</param>
/// <param name="outputs">Receives the reports.</param>
internal sealed class LeaderReports(Heartbeats heartbeats, NodeSessions sessions, DispatcherOutputs outputs)
{
    private readonly Queue<NodeSession> _changed = new();
    private readonly HashSet<NodeSession> _isQueued = [];
    private bool _isOpen;

    // Null while a report is in flight, or the link is closed.
    private DateTimeOffset? _nextReport;
    private DateTimeOffset? _deadline;

    // The leader's index from an earlier response, which this manager must catch up to.
    private ulong _awaitedIndex;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer => TimerQueue.Earliest(_nextReport, _deadline);

    /// <summary>Starts the timeout for hearing from a leader, unless it is already running.</summary>
    public void ExpectLeader(DateTimeOffset now) => _deadline ??= now + heartbeats.Period;

    /// <summary>Reports all connected sessions on a new link, since the leader keeps nothing from earlier links.</summary>
    public void OnOpened(IEnumerable<NodeSession> connected, DateTimeOffset now)
    {
        _isOpen = true;
        ExpectLeader(now);
        foreach (NodeSession session in connected)
        {
            session.IsReported = false;
            Add(session, now);
        }

        Send(now);
    }

    /// <summary>Reports the state of a session. Does nothing without a link, because the next link reports all connected sessions.</summary>
    public void Add(NodeSession session, DateTimeOffset now)
    {
        if (_isOpen && _isQueued.Add(session))
        {
            _changed.Enqueue(session);
            if (_nextReport is not null)
            {
                Send(now);
            }
        }
    }

    /// <summary>Processes the response to a report.</summary>
    /// <param name="leaderIndex">The leader's committed index.</param>
    /// <param name="ownIndex">This manager's committed index.</param>
    /// <returns>True if this manager is caught up enough to serve nodes. A lagging manager would not deliver their new tasks.</returns>
    public bool OnResponse(ulong leaderIndex, ulong ownIndex, DateTimeOffset now)
    {
        if (!_isOpen)
        {
            return false;
        }

        _nextReport = now + heartbeats.ReportPeriod;
        if (_changed.Count > 0)
        {
            Send(now);
        }

        if (ownIndex < _awaitedIndex)
        {
            return false;
        }

        // Include a full report period, since the leader may fail just before the next report.
        _awaitedIndex = leaderIndex;
        _deadline = now + heartbeats.ReportPeriod + heartbeats.Period;
        return true;
    }

    /// <summary>Called when the link closes. The leader timeout keeps running.</summary>
    public void OnClosed()
    {
        _isOpen = false;
        _nextReport = null;
        _changed.Clear();
        _isQueued.Clear();
    }

    /// <summary>Closes the link and cancels the leader timeout. The leader then stops relying on this manager to monitor nodes.</summary>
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
            Send(now);
        }

        return true;
    }

    private void Send(DateTimeOffset now)
    {
        var report = new ServedNodeChanges { LateNodes = (uint)sessions.CountLate(now) };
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
