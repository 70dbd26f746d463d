// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Decides when this host renews its lease and when the lease is lost. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// If no request succeeds for <see cref="LeaseTimes.StopAfter"/>, the lease is lost and all its work must stop. This leaves the work time
/// to exit before <see cref="LeaseTimes.Duration"/> elapses and its claims can be reassigned. A lost lease is never renewed. An unanswered
/// request doesn't block the next one, and a late response still counts.
/// </remarks>
/// <param name="hostId">Identifies this run of the application.</param>
/// <param name="times">The lease timings.</param>
internal sealed class LeaseMachine(string hostId, LeaseTimes times)
{
    // Consecutive failures before the retry delay peaks. The first retries must be quick enough to fit within an election.
    private const int RetrySteps = 10;

    private int _number;
    private long _lastCall;
    private long _lastAnswered;

    // The latest request, if it is still in flight.
    private Renewal? _call;
    private DateTimeOffset? _validUntil;
    private DateTimeOffset _nextCall;
    private bool _isUrgent;

    public string ProcessId => hostId;

    public string LeaseId => $"{hostId}x{_number}";

    public bool IsHeld => _validUntil is not null;

    /// <summary>Gets the time when the work must stop, or null if the host has no lease.</summary>
    public DateTimeOffset? ValidUntil => _validUntil;

    /// <summary>Gets the time when the last renewal took effect.</summary>
    public DateTimeOffset RenewedAt { get; private set; }

    public int LostLeases => _number;

    /// <summary>Gets whether this host has never lost a lease.</summary>
    public bool IsFirst => _number == 0;

    /// <summary>
    /// Gets whether the request for this host's first lease is still unanswered. The leader may already have assigned work to it.
    /// </summary>
    public bool IsRequested => (_call is not null || Failures > 0) && !IsHeld && IsFirst;

    /// <summary>Gets the number of consecutive failed requests.</summary>
    public int Failures { get; private set; }

    public DateTimeOffset NextTimer => _validUntil < _nextCall ? _validUntil.Value : _nextCall;

    /// <summary>Skips the delay before the next request, so that the leader hears of a change promptly.</summary>
    public void Expedite() => _isUrgent = true;

    /// <summary>Expires the lease if its deadline has passed. Call this before any other input and before starting work.</summary>
    /// <returns>True if this call expired the lease.</returns>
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

    /// <summary>Renews a held lease locally, without a request. Allowed only in a single-node cluster.</summary>
    public void RenewAlone(DateTimeOffset now)
    {
        RenewedAt = now;
        _validUntil = now + times.StopAfter;
    }

    /// <summary>Gives up a held lease. The next <see cref="TryExpire"/> reports the loss.</summary>
    public void GiveUp(DateTimeOffset now) => _validUntil = now;

    /// <summary>Holds off renewals to let the lease expire.</summary>
    public void Postpone(DateTimeOffset now)
    {
        _nextCall = now + times.RenewInterval;
        _isUrgent = false;
    }

    /// <summary>
    /// Gets the request to send, or null if none is due. Report its outcome with <see cref="OnResponse"/> or <see cref="OnFailure"/>.
    /// </summary>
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

        // Creating a lease waits for disk writes and possibly an election. If too little time is left to renew it, work would start only to
        // stop again, so don't treat the lease as held until the next request.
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
