// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// A clock that never shows less time than has really passed. On Linux, the monotonic clock stops while the machine is suspended. A holder
/// of a lease must count this time, too. Belongs to one mailbox.
/// </summary>
/// <param name="time">The system time, which can change, and a monotonic counter.</param>
internal sealed class LeaseClock(TimeProvider time)
{
    private long _count = time.GetTimestamp();
    private DateTimeOffset _system = time.GetUtcNow();
    private DateTimeOffset _now = time.GetUtcNow();

    /// <summary>Gets the current time. It never goes back. If someone sets the system time forward, this time follows.</summary>
    public DateTimeOffset Now
    {
        get
        {
            long count = time.GetTimestamp();
            DateTimeOffset system = time.GetUtcNow();
            TimeSpan counted = time.GetElapsedTime(_count, count);
            _now += system - _system > counted ? system - _system : counted;
            _count = count;
            _system = system;
            return _now;
        }
    }
}
