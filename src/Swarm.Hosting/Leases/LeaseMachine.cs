// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Hosting;

/// <summary>
/// Decides when a node requests leases for its leader-only work, and when the work starts and stops. All leases are in one request, and
/// only one request is in flight. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// Work runs only while this node holds its lease. If no request succeeds for <see cref="LeaseTimes.StopAfter"/>, the work must stop. It
/// then ends before <see cref="LeaseTimes.Duration"/> has passed, and until then no other node gets the lease.
/// </remarks>
/// <param name="names">The names of the work. Each name is unique.</param>
/// <param name="times">The times of the leases.</param>
internal sealed class LeaseMachine(IEnumerable<string> names, LeaseTimes times)
{
    // The number of failed requests in a row until the delay is at its maximum.
    private const int RetrySteps = 10;

    private readonly LeaderOnlyWorkLifecycle[] _leases = [.. names.Select(name => new LeaderOnlyWorkLifecycle(name, times))];
    private readonly List<LeaseOutput> _outputs = [];
    private LeaseOutput.Call? _call;
    private DateTimeOffset _sent;
    private DateTimeOffset _nextCall;
    private int _failures;
    private bool _isShutdown;

    /// <summary>Gets whether the host is stopping, and all work has ended and released its leases.</summary>
    public bool HasEnded =>
        _isShutdown && _call is null && Array.TrueForAll(_leases, static lease => !lease.IsRunning && !lease.MustRelease);

    /// <summary>Gets the time of the next <see cref="LeaseInput.Ticked"/>. Null if no timer is needed.</summary>
    public DateTimeOffset? NextDue
    {
        get
        {
            DateTimeOffset? call = _call is null ? _leases.Min(lease => lease.GetCallTime(_isShutdown)) : null;
            DateTimeOffset? change = _leases.Min(static lease => lease.NextDue);
            call = call < _nextCall ? _nextCall : call;
            return call is null || change < call ? change : call;
        }
    }

    /// <summary>Processes one input.</summary>
    /// <param name="input">The input.</param>
    /// <param name="now">The current time. It never goes back.</param>
    /// <returns>The actions to execute, in order.</returns>
    public IReadOnlyList<LeaseOutput> Step(LeaseInput input, DateTimeOffset now)
    {
        _outputs.Clear();
        Process(input, now);
        foreach (LeaderOnlyWorkLifecycle lease in _leases)
        {
            lease.Advance(_isShutdown, now, _outputs);
        }

        if (_call is null && now >= _nextCall)
        {
            Call(now);
        }

        return [.. _outputs];
    }

    private void Process(LeaseInput input, DateTimeOffset now)
    {
        switch (input)
        {
            case LeaseInput.Responded responded when _call is { } call:
                _call = null;
                _failures = 0;
                OnResponse(call, responded, now);
                _nextCall = Array.Exists(_leases, static lease => lease.MustRelease) ? now : GetNextCall(responded, now);
                break;
            case LeaseInput.CallFailed:
                _failures = Math.Min(_failures + 1, RetrySteps);
                _call = null;
                _nextCall = now + (LeaseTimes.RetryDelay * _failures / RetrySteps);
                OnCallFailed();
                break;
            case LeaseInput.WorkEnded ended:
                Array.Find(_leases, lease => lease.Name == ended.Name)!.OnWorkEnded(ended.HasFailed, now);
                _nextCall = now;
                break;
            case LeaseInput.Stopped:
                _isShutdown = true;
                _nextCall = now;
                break;
            default:
                break;
        }
    }

    private void OnResponse(LeaseOutput.Call call, LeaseInput.Responded responded, DateTimeOffset now)
    {
        foreach (LeaderOnlyWorkLifecycle lease in _leases)
        {
            if (call.Released.Any(released => released.Name == lease.Name))
            {
                lease.EndRelease();
            }

            if (call.Names.Contains(lease.Name))
            {
                long? term = responded.Leases.FirstOrDefault(held => held.Name == lease.Name)?.Term;
                lease.OnResponse(term, _sent, _isShutdown, now, _outputs);
            }

            if (responded.Move == lease.Name)
            {
                lease.Move(_outputs);
            }
        }
    }

    private DateTimeOffset GetNextCall(LeaseInput.Responded responded, DateTimeOffset now)
    {
        DateTimeOffset next = _sent + (responded.Leases.Count > 0 ? times.RenewInterval : LeaseTimes.WaitInterval);
        return responded.FreeAfter > TimeSpan.Zero && now + responded.FreeAfter < next ? now + responded.FreeAfter : next;
    }

    // Do not delay the stop of the host. Leases that are not released end by themselves.
    private void OnCallFailed()
    {
        if (_isShutdown)
        {
            Array.ForEach(_leases, static lease => lease.EndRelease());
        }
    }

    private void Call(DateTimeOffset now)
    {
        string[] wanted = [.. _leases.Where(lease => lease.IsWanted(_isShutdown, now)).Select(static lease => lease.Name)];
        HeldLease[] released =
        [
            .. _leases
                .Where(static lease => lease.MustRelease)
                .Select(static lease => new HeldLease { Name = lease.Name, Term = lease.Term }),
        ];
        if (wanted.Length > 0 || released.Length > 0)
        {
            string[] movable = [.. _leases.Where(lease => lease.CanMove && !_isShutdown).Select(static lease => lease.Name)];
            _call = new LeaseOutput.Call(wanted, released, movable);
            _sent = now;
            _outputs.Add(_call);
        }
    }
}

/// <summary>An input of <see cref="LeaseMachine"/>.</summary>
internal abstract record LeaseInput
{
    /// <summary>The time <see cref="LeaseMachine.NextDue"/> was reached. Also the first input.</summary>
    internal sealed record Ticked : LeaseInput;

    /// <summary>The leader responded to the last request.</summary>
    /// <param name="Leases">The leases that this node holds.</param>
    /// <param name="FreeAfter">The time until a lease of another holder ends, unless it is renewed. Zero if it is not known.</param>
    /// <param name="Move">The lease that must move to another node. Empty if there is none.</param>
    internal sealed record Responded(IReadOnlyList<HeldLease> Leases, TimeSpan FreeAfter = default, string Move = "") : LeaseInput;

    /// <summary>The last request failed, or its timeout has passed.</summary>
    internal sealed record CallFailed : LeaseInput;

    /// <summary>Work has ended.</summary>
    /// <param name="Name">The name of the work.</param>
    /// <param name="HasFailed">True if the work threw an exception.</param>
    internal sealed record WorkEnded(string Name, bool HasFailed) : LeaseInput;

    /// <summary>The host is stopping.</summary>
    internal sealed record Stopped : LeaseInput;
}

/// <summary>An output of <see cref="LeaseMachine"/>. <see cref="LeaseRunner"/> executes it.</summary>
internal abstract record LeaseOutput
{
    /// <summary>Send a request to the leader. It ends with Responded or CallFailed.</summary>
    /// <param name="Names">The leases to renew or acquire.</param>
    /// <param name="Released">The leases to release, with the terms in which this node held them.</param>
    /// <param name="Movable">The leases that may move to or from this node.</param>
    internal sealed record Call(IReadOnlyList<string> Names, IReadOnlyList<HeldLease> Released, IReadOnlyList<string> Movable)
        : LeaseOutput;

    /// <summary>Start the work. It ends with WorkEnded.</summary>
    internal sealed record Start(string Name, long Term) : LeaseOutput;

    /// <summary>Request the work to stop.</summary>
    /// <param name="Name">The name of the work.</param>
    /// <param name="IsShutdown">True if the host is stopping.</param>
    /// <param name="IsMove">True if the work moves to another node. If both are false, the lease could not be renewed.</param>
    internal sealed record Stop(string Name, bool IsShutdown, bool IsMove = false) : LeaseOutput;

    /// <summary>Report that the work ignores the stop request, and that another node can now start the same work.</summary>
    internal sealed record ReportOverdue(string Name) : LeaseOutput;
}
