// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// Decides when this host renews its lease, and when it has lost it. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <remarks>
/// If no request succeeds for <see cref="LeaseTimes.StopAfter"/>, the lease is lost, and all its work must stop. The work then ends before
/// <see cref="LeaseTimes.Duration"/> has passed, and until then no other host gets its claims. A lost lease is never renewed again.
/// </remarks>
/// <param name="hostId">Identifies this start of the application.</param>
/// <param name="times">The times of the lease.</param>
internal sealed class LeaseMachine(string hostId, LeaseTimes times)
{
    // The number of failed requests in a row until the delay is at its maximum. The first attempts must fit into an election.
    private const int RetrySteps = 10;

    private int _number;
    private (string LeaseId, DateTimeOffset Sent)? _call;
    private DateTimeOffset? _validUntil;
    private DateTimeOffset _nextCall;
    private bool _isUrgent;

    public string LeaseId => $"{hostId}x{_number}";

    public bool IsHeld => _validUntil is not null;

    /// <summary>Gets whether this host has never lost a lease.</summary>
    public bool IsFirst => _number == 0;

    /// <summary>Gets whether this host has requested its first lease, and has no response. The leader may already have given work to it.</summary>
    public bool IsRequested => (_call is not null || Failures > 0) && !IsHeld && IsFirst;

    /// <summary>Gets the number of failed requests in a row.</summary>
    public int Failures { get; private set; }

    public DateTimeOffset? NextTimer => _call is not null || _validUntil < _nextCall ? _validUntil : _nextCall;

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

    /// <summary>Gets whether a request must be sent now. It ends with <see cref="OnResponse"/> or <see cref="OnFailure"/>.</summary>
    public bool TryStartCall(DateTimeOffset now)
    {
        if (_call is not null || (now < _nextCall && !_isUrgent))
        {
            return false;
        }

        _call = (LeaseId, now);
        _isUrgent = false;
        return true;
    }

    public void OnResponse(bool isValid, DateTimeOffset now)
    {
        (string leaseId, DateTimeOffset sent) = _call.GetValueOrDefault();
        _call = null;
        _nextCall = sent + times.RenewInterval;
        Failures = 0;
        if (leaseId == LeaseId)
        {
            _validUntil = isValid ? sent + times.StopAfter : now;
        }
    }

    public void OnFailure(DateTimeOffset now)
    {
        _call = null;
        Failures = Math.Min(Failures + 1, RetrySteps);
        _nextCall = now + (LeaseTimes.RetryDelay * Failures / RetrySteps);
    }
}
