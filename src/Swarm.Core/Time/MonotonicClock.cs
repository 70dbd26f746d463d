// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// A clock that tolerates system time changes, so that waits last as long as intended. <see cref="Now"/> is thread-safe;
/// <see cref="Stamp"/> must be used from a single mailbox.
/// </summary>
/// <param name="time">The source of wall-clock time and monotonic timestamps.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MonotonicClock(TimeProvider time)
{
    // After the system clock is set back, Stamp advances at this fraction of normal speed until the clock catches up.
    private const double CatchUpSpeed = 0.9;

    private readonly DateTimeOffset _start = time.GetUtcNow();
    private readonly long _startCount = time.GetTimestamp();
    private DateTimeOffset _stamp = DateTimeOffset.MinValue;
    private long _stampCount = time.GetTimestamp();

    /// <summary>Gets the start time plus the elapsed time, ignoring system clock changes. Use it for timeouts and timers.</summary>
    public DateTimeOffset Now => _start + time.GetElapsedTime(_startCount);

    /// <summary>Gets the system time, adjusted so that it never goes backward. Use it for persisted timestamps.</summary>
    /// <remarks>
    /// If the system clock is set back, this value keeps advancing 10% slower until the clock catches up. Forward jumps take effect
    /// immediately.
    /// </remarks>
    public DateTimeOffset Stamp
    {
        get
        {
            long count = time.GetTimestamp();
            DateTimeOffset clock = time.GetUtcNow();
            DateTimeOffset min = _stamp + (time.GetElapsedTime(_stampCount, count) * CatchUpSpeed);
            _stampCount = count;
            _stamp = clock > min ? clock : min;
            return _stamp;
        }
    }
}
