// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Limits the rate at which the keys of a host start, as TCP's slow start and congestion control do (RFC 5681). The signals are the time for which
/// a start waits for a thread, and the lateness of the timer. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
internal sealed class StartPace
{
    private const double MaxPerInterval = 1_000;

    // The first decrease starts from here, because the maximum says nothing about the host.
    private const double MaxAfterDelay = 32;
    private const double Growth = 1.25;

    // An application whose pool is always slow must still get its keys.
    private const int MinWaiting = 8;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);

    private readonly Queue<(ClaimRun Run, DateTimeOffset Time)> _waiting = new();
    private double _perInterval = MaxPerInterval;
    private double _left;
    private DateTimeOffset? _intervalEnd;
    private DateTimeOffset _decreased;

    /// <summary>Gets the time at which further keys can start. Null if the last key was not delayed.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Starts again with the lowest rate, because the starts can have caused the loss of the lease.</summary>
    public void Restart()
    {
        _perInterval = 1;
        _intervalEnd = null;
        _waiting.Clear();
    }

    public void OnTimer(DateTimeOffset now)
    {
        if (now >= _intervalEnd)
        {
            BeginInterval(now);
        }

        NextTimer = null;
    }

    public bool TryStart(ClaimRun run, DateTimeOffset now)
    {
        if (_intervalEnd is null || now >= _intervalEnd)
        {
            BeginInterval(now);
        }

        if (_left < 1)
        {
            NextTimer = _intervalEnd;
            return false;
        }

        _left--;
        _waiting.Enqueue((run, now));
        return true;
    }

    private void BeginInterval(DateTimeOffset now)
    {
        while (_waiting.TryPeek(out var first) && (first.Run.HasBegun || first.Run.Stage > RunStage.Starting))
        {
            _waiting.Dequeue();
        }

        // If the CPU is scarce, this timer is late, and so is each step of a renewal. The starts can have begun meanwhile.
        TimeSpan lateness = NextTimer is { } due && due == _intervalEnd ? now - due : TimeSpan.Zero;
        TimeSpan wait = _waiting.TryPeek(out var oldest) ? now - oldest.Time : TimeSpan.Zero;
        bool isDelayed = wait > MaxWait || lateness >= Interval;
        if (lateness >= Interval || (isDelayed && oldest.Time >= _decreased))
        {
            // Earlier starts say nothing about the new rate.
            _perInterval = Math.Clamp(_perInterval / 2, 1, MaxAfterDelay);
            _decreased = now;
        }
        else if (!isDelayed && now - _intervalEnd > IdleTime)
        {
            _perInterval = MaxPerInterval;
        }
        else if (wait < Interval && lateness < Interval / 4 && _intervalEnd is not null && _left < 1)
        {
            _perInterval = Math.Min(_perInterval * Growth, MaxPerInterval);
        }

        _left = isDelayed ? Math.Min(_perInterval, MinWaiting - _waiting.Count) : _perInterval;
        _intervalEnd = now + Interval;
    }
}
