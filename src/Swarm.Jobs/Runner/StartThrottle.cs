// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// Throttles key startup on a host, modeled on TCP slow start and congestion control (RFC 5681). The congestion signals are how long a
/// start waits for a thread and how late the timer fires. A deterministic state machine with no clock or I/O. Not thread-safe.
/// </summary>
internal sealed class StartThrottle
{
    private const double MaxPerInterval = 1_000;

    // Caps the rate after a decrease, because the initial maximum doesn't reflect the host's capacity.
    private const double MaxAfterDelay = 32;
    private const double Growth = 1.25;

    // Keys must still start when the thread pool is permanently slow.
    private const int MinWaiting = 8;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxWait = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(30);

    private readonly Queue<(ClaimRun Run, DateTimeOffset Time)> _waiting = new();
    private double _perInterval = MaxPerInterval;
    private double _left;
    private DateTimeOffset? _intervalEnd;
    private DateTimeOffset _decreased;

    /// <summary>Gets the time when more keys can start, or null if the last key was not delayed.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Resets to the lowest rate, because starting keys may have caused the lease loss.</summary>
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

        // CPU starvation delays this timer just as it delays renewals, even if the pending starts have since been given threads.
        TimeSpan lateness = NextTimer is { } due && due == _intervalEnd ? now - due : TimeSpan.Zero;
        TimeSpan wait = _waiting.TryPeek(out var oldest) ? now - oldest.Time : TimeSpan.Zero;
        bool isDelayed = wait > MaxWait || lateness >= Interval;
        if (lateness >= Interval || (isDelayed && oldest.Time >= _decreased))
        {
            // Remember when we slowed down, so that earlier starts don't count against the new rate.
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
