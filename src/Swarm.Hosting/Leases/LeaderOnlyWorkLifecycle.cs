// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>The lease of one piece of leader-only work. A part of <see cref="LeaseMachine"/>, with the same rules.</summary>
internal sealed class LeaderOnlyWorkLifecycle(string name, LeaseTimes times)
{
    // The time at which the last successful request was sent. Null before the work has started for the first time.
    private DateTimeOffset? _renewed;
    private DateTimeOffset _retryAfter;
    private DateTimeOffset _stopRequested;
    private Stage _stage;

    private enum Stage
    {
        /// <summary>The node does not use the lease.</summary>
        Idle,
        Running,

        /// <summary>The work is running, but the leader reported that this node does not hold its lease.</summary>
        Lost,
        Stopping,

        /// <summary>The work ignores its stop request. This was reported.</summary>
        Overdue,

        /// <summary>The work returned without an error. It does not run again in the same term, so the node keeps the lease.</summary>
        Completed,

        /// <summary>The next request must release the lease.</summary>
        Releasing,
    }

    public string Name => name;

    /// <summary>Gets the number of the last term in which the work ran, or in which it could not start. 0 if there was none.</summary>
    public long Term { get; private set; }

    /// <summary>Gets whether the work is running. It also counts as running while it is stopping.</summary>
    public bool IsRunning => _stage is Stage.Running or Stage.Lost or Stage.Stopping or Stage.Overdue;

    /// <summary>Gets whether the next request must release the lease.</summary>
    public bool MustRelease => _stage == Stage.Releasing;

    /// <summary>Gets whether the lease may move to or from this node. Work that has returned would run again on the other node.</summary>
    public bool CanMove => _stage is Stage.Idle or Stage.Running;

    /// <summary>Gets the time of the next change without an input. Null if there is none.</summary>
    public DateTimeOffset? NextDue
    {
        get
        {
            if (!IsInUse || _renewed is not { } renewed || _stage == Stage.Overdue)
            {
                return null;
            }

            if (_stage == Stage.Stopping)
            {
                return GetOverdueTime(renewed);
            }

            return renewed + times.StopAfter;
        }
    }

    private bool IsInUse => IsRunning || _stage == Stage.Completed;

    /// <summary>Gets the earliest time of the next request for this lease. Null if no request is necessary.</summary>
    /// <param name="isShutdown">True if the host is stopping.</param>
    public DateTimeOffset? GetCallTime(bool isShutdown)
    {
        if (MustRelease || IsInUse)
        {
            return DateTimeOffset.MinValue;
        }

        return isShutdown ? null : _retryAfter;
    }

    /// <summary>Gets whether a request must renew or acquire the lease.</summary>
    /// <param name="isShutdown">True if the host is stopping.</param>
    /// <param name="now">The current time.</param>
    public bool IsWanted(bool isShutdown, DateTimeOffset now) => IsInUse || (!isShutdown && now >= _retryAfter);

    /// <summary>Processes a response of the leader.</summary>
    /// <param name="term">The number of the term. Null if this node does not hold the lease.</param>
    /// <param name="sent">The time at which the request was sent.</param>
    /// <param name="isShutdown">True if the host is stopping.</param>
    /// <param name="now">The current time.</param>
    /// <param name="outputs">Receives the actions to execute.</param>
    public void OnResponse(long? term, DateTimeOffset sent, bool isShutdown, DateTimeOffset now, List<LeaseOutput> outputs)
    {
        if (MustRelease)
        {
            // The work ended after the request was sent. The next request releases the lease.
        }
        else if (term is not { } number || (IsInUse && number != Term))
        {
            // With another number, another node may have had the lease in the meantime. The old number is then too low for its data.
            _stage = _stage switch
            {
                Stage.Running => Stage.Lost,
                Stage.Completed => Stage.Idle,
                _ => _stage,
            };
        }
        else if (IsInUse)
        {
            // While the work is stopping, a renewal still prevents that another node starts it.
            _renewed = sent;
        }
        else if (isShutdown || number == Term)
        {
            // Work starts only once in each term. A new leader may not know that this node released the lease.
            Term = number;
            _stage = Stage.Releasing;
        }
        else if (now < sent + times.StopAfter)
        {
            Term = number;
            _renewed = sent;
            _stage = Stage.Running;
            outputs.Add(new LeaseOutput.Start(name, number));
        }
    }

    /// <summary>Stops the work, so that another node can run it. The lease is renewed until the work has ended.</summary>
    /// <param name="outputs">Receives the actions to execute.</param>
    public void Move(List<LeaseOutput> outputs)
    {
        if (_stage == Stage.Running)
        {
            _stage = Stage.Stopping;
            outputs.Add(new LeaseOutput.Stop(name, IsShutdown: false, IsMove: true));
        }
    }

    /// <summary>Ends the release of the lease, if one is necessary.</summary>
    public void EndRelease() => _stage = MustRelease ? Stage.Idle : _stage;

    /// <summary>Processes the end of the work.</summary>
    /// <param name="hasFailed">True if the work threw an exception.</param>
    /// <param name="now">The current time.</param>
    public void OnWorkEnded(bool hasFailed, DateTimeOffset now)
    {
        _stage = hasFailed || _stage is Stage.Stopping or Stage.Overdue ? Stage.Releasing : Stage.Completed;
        _retryAfter = hasFailed ? now + SwarmDefaults.RestartDelay : now;
    }

    /// <summary>Checks whether the work must stop.</summary>
    /// <param name="isShutdown">True if the host is stopping.</param>
    /// <param name="now">The current time.</param>
    /// <param name="outputs">Receives the actions to execute.</param>
    public void Advance(bool isShutdown, DateTimeOffset now, List<LeaseOutput> outputs)
    {
        if (!IsInUse || _renewed is not { } renewed)
        {
            return;
        }

        bool mustStop = isShutdown || _stage == Stage.Lost || now >= renewed + times.StopAfter;
        if (mustStop && _stage == Stage.Completed)
        {
            _stage = Stage.Releasing;
        }
        else if (mustStop && _stage is Stage.Running or Stage.Lost)
        {
            _stage = Stage.Stopping;
            _stopRequested = now;
            outputs.Add(new LeaseOutput.Stop(name, isShutdown));
        }

        if (_stage == Stage.Stopping && now >= GetOverdueTime(renewed))
        {
            _stage = Stage.Overdue;
            outputs.Add(new LeaseOutput.ReportOverdue(name));
        }
    }

    // After a pause of the process, the stop request comes late. The work cannot have ignored it before.
    private DateTimeOffset GetOverdueTime(DateTimeOffset renewed)
    {
        DateTimeOffset planned = renewed + times.StopAfter;
        return (_stopRequested > planned ? _stopRequested : planned) + (times.EndAfter - times.StopAfter);
    }
}
