// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Decides when this host renews its lease, and when it has lost it. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// If no request succeeds for <see cref="LeaseTimes.StopAfter"/>, the lease is lost, and all its work must stop. The work then ends before
/// <see cref="LeaseTimes.Duration"/> has passed, and until then no other host gets its claims. A lost lease is never renewed again.
/// A request without a response does not delay the next one, and its response still counts when it arrives.
/// </remarks>
/// <param name="hostId">Identifies this start of the application.</param>
/// <param name="times">The times of the lease.</param>
internal sealed class LeaseMachine(string hostId, LeaseTimes times)
{
    // The number of failed requests in a row until the delay is at its maximum. The first attempts must fit into an election.
    private const int RetrySteps = 10;

    private int _number;
    private long _lastCall;
    private long _lastAnswered;

    // The last request, while it has no result.
    private Renewal? _call;
    private DateTimeOffset? _validUntil;
    private DateTimeOffset _nextCall;
    private bool _isUrgent;

    public string ProcessId => hostId;

    public string LeaseId => $"{hostId}x{_number}";

    public bool IsHeld => _validUntil is not null;

    /// <summary>Gets the time at which the work must stop. Null if the host has no lease.</summary>
    public DateTimeOffset? ValidUntil => _validUntil;

    /// <summary>Gets the time from which the last renewal counts.</summary>
    public DateTimeOffset RenewedAt { get; private set; }

    public int LostLeases => _number;

    /// <summary>Gets whether this host has never lost a lease.</summary>
    public bool IsFirst => _number == 0;

    /// <summary>Gets whether this host has requested its first lease, and has no response. The leader may already have given work to it.</summary>
    public bool IsRequested => (_call is not null || Failures > 0) && !IsHeld && IsFirst;

    /// <summary>Gets the number of failed requests in a row.</summary>
    public int Failures { get; private set; }

    public DateTimeOffset NextTimer => _validUntil < _nextCall ? _validUntil.Value : _nextCall;

    /// <summary>Sends the next request without a delay, because it has news for the leader.</summary>
    public void Hurry() => _isUrgent = true;

    /// <summary>Checks the time. Call it before any other input, and before work starts.</summary>
    /// <returns>True if the lease was lost now.</returns>
    public bool TryExpire(DateTimeOffset now)
    {
        if (_validUntil is null || now < _validUntil)
        {
            return false;
        }

        _validUntil = null;
        _number++;
        return true;
    }

    /// <summary>Renews a lease that is held, without a request. Only a host that is the whole cluster may do this.</summary>
    public void RenewAlone(DateTimeOffset now)
    {
        RenewedAt = now;
        _validUntil = now + times.StopAfter;
    }

    /// <summary>Ends a lease that is held. The next <see cref="TryExpire"/> reports the loss.</summary>
    public void GiveUp(DateTimeOffset now) => _validUntil = now;

    /// <summary>Sends no request for a while, so that the lease ends.</summary>
    public void Postpone(DateTimeOffset now)
    {
        _nextCall = now + times.RenewInterval;
        _isUrgent = false;
    }

    /// <summary>Gets the request to send now, or null. It ends with <see cref="OnResponse"/> or <see cref="OnFailure"/>.</summary>
    /// <param name="wantsLease">False if the host must not hold the lease yet, whatever the response says.</param>
    public Renewal? TryStartCall(DateTimeOffset now, bool wantsLease = true)
    {
        if (now < _nextCall && (_call is not null || !_isUrgent))
        {
            return null;
        }

        if (_call is not null)
        {
            Failures = Math.Min(Failures + 1, RetrySteps);
        }

        _lastCall++;
        _call = new Renewal(_lastCall, wantsLease ? LeaseId : "", now);
        _nextCall = now + times.HedgeDelay;
        _isUrgent = false;
        return _call;
    }

    /// <returns>False if this or a later request has already been answered.</returns>
    public bool OnResponse(Renewal call, bool isValid, DateTimeOffset now)
    {
        if (call.Number <= _lastAnswered)
        {
            return false;
        }

        _lastAnswered = call.Number;
        Failures = 0;
        if (call == _call)
        {
            _call = null;
            _nextCall = call.Sent + times.RenewInterval;
        }

        // The creation of a lease waits for the disks, and perhaps for an election. If it leaves too little time for a renewal, work would
        // start and stop again. So the lease counts only after the next request.
        DateTimeOffset end = call.Sent + times.StopAfter;
        DateTimeOffset minEnd = IsHeld ? now : now + times.HedgeDelay;
        if (call.LeaseId == LeaseId && !isValid)
        {
            _validUntil = now;
        }
        else if (call.LeaseId == LeaseId && end > minEnd && !(end < _validUntil))
        {
            RenewedAt = call.Sent;
            _validUntil = end;
        }

        return true;
    }

    public void OnFailure(Renewal call, DateTimeOffset now)
    {
        if (call == _call)
        {
            _call = null;
            Failures = Math.Min(Failures + 1, RetrySteps);
            _nextCall = now + (LeaseTimes.RetryDelay * Failures / RetrySteps);
        }
    }
}

/// <summary>One request that creates, renews or releases a lease.</summary>
internal sealed record Renewal(long Number, string LeaseId, DateTimeOffset Sent);
