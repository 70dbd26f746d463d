// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>The lease of one piece of leader-only work. A part of <see cref="LeaseMachine"/>, with the same rules.</summary>
internal sealed class WorkLease(string name)
{
    // The time at which the last successful request was sent. Null before the work has started for the first time.
    private DateTimeOffset? _renewed;
    private DateTimeOffset _retryAfter;
    private bool _isLost;
    private bool _isStopping;
    private bool _isOverdue;
    private bool _hasCompleted;

    public string Name => name;

    /// <summary>Gets the number of the last term in which the work ran, or in which it could not start. 0 if there was none.</summary>
    public long Term { get; private set; }

    /// <summary>Gets whether the work is running. It also counts as running while it is stopping.</summary>
    public bool IsRunning { get; private set; }

    /// <summary>Gets or sets whether the next request must release the lease.</summary>
    public bool MustRelease { get; set; }

    /// <summary>Gets the time of the next change without an input. Null if there is none.</summary>
    public DateTimeOffset? NextDue => !IsInUse || _renewed is not { } renewed || _isOverdue ? null
        : renewed + (_isStopping ? LeaseTimes.EndAfter : LeaseTimes.StopAfter);

    // Work that returned without an error does not run again in the same term. So the node keeps the lease.
    private bool IsInUse => IsRunning || _hasCompleted;

    /// <summary>Gets the earliest time of the next request for this lease. Null if no request is necessary.</summary>
    /// <param name="isShutdown">True if the host is stopping.</param>
    public DateTimeOffset? GetCallTime(bool isShutdown) =>
        MustRelease || IsInUse ? DateTimeOffset.MinValue : isShutdown ? null : _retryAfter;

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
            (_isLost, _hasCompleted) = (IsRunning, false);
        }
        else if (IsInUse)
        {
            // While the work is stopping, a renewal still prevents that another node starts it.
            _renewed = sent;
        }
        else if (isShutdown || number == Term)
        {
            // Work starts only once in each term. A new leader may not know that this node released the lease.
            (Term, MustRelease) = (number, true);
        }
        else if (now < sent + LeaseTimes.StopAfter)
        {
            (Term, _renewed, IsRunning) = (number, sent, true);
            outputs.Add(new LeaseOutput.Start(name, number));
        }
    }

    /// <summary>Processes the end of the work.</summary>
    /// <param name="hasFailed">True if the work threw an exception.</param>
    /// <param name="now">The current time.</param>
    public void OnWorkEnded(bool hasFailed, DateTimeOffset now)
    {
        _hasCompleted = !hasFailed && !_isStopping;
        MustRelease = !_hasCompleted;
        _retryAfter = hasFailed ? now + SwarmDefaults.RestartDelay : now;
        (IsRunning, _isLost, _isStopping, _isOverdue) = (false, false, false, false);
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

        bool mustStop = isShutdown || _isLost || now >= renewed + LeaseTimes.StopAfter;
        if (mustStop && _hasCompleted)
        {
            (_hasCompleted, MustRelease) = (false, true);
        }
        else if (mustStop && !_isStopping)
        {
            _isStopping = true;
            outputs.Add(new LeaseOutput.Stop(name, isShutdown));
        }

        if (_isStopping && !_isOverdue && now >= renewed + LeaseTimes.EndAfter)
        {
            _isOverdue = true;
            outputs.Add(new LeaseOutput.ReportOverdue(name));
        }
    }
}
