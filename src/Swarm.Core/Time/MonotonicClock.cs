// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>
/// A clock for code that must work correctly when someone changes the system time. Waits keep their intended length.
/// <see cref="Now"/> is thread-safe. <see cref="Stamp"/> belongs to one mailbox.
/// </summary>
/// <param name="time">The system time, which can change, and a monotonic counter.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MonotonicClock(TimeProvider time)
{
    // After the system time was set back, stamps advance at this fraction of the normal speed until both times are equal.
    private const double CatchUpSpeed = 0.9;

    private readonly DateTimeOffset _start = time.GetUtcNow();
    private readonly long _startCount = time.GetTimestamp();
    private DateTimeOffset _stamp = DateTimeOffset.MinValue;
    private long _stampCount = time.GetTimestamp();

    /// <summary>
    /// Gets the start time plus the elapsed time. Changes of the system time have no effect. Use it for timeouts and timers.
    /// </summary>
    public DateTimeOffset Now => _start + time.GetElapsedTime(_startCount);

    /// <summary>Gets the system time, but never an earlier time than before. Use it for stored times.</summary>
    /// <remarks>
    /// If the system time is set back, this time continues from its last value, but 10 % slower, until both times are equal. If the system
    /// time is set forward, this time follows immediately.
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
