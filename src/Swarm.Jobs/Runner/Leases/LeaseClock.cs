// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>
/// A clock that never underestimates elapsed time. On Linux, the monotonic clock stops while the machine is suspended, but a lease holder
/// must count that time too. Confined to one mailbox.
/// </summary>
/// <param name="time">Provides the system time, which can jump, and a monotonic counter.</param>
internal sealed class LeaseClock(TimeProvider time)
{
    private long _count = time.GetTimestamp();
    private DateTimeOffset _system = time.GetUtcNow();
    private DateTimeOffset _now = time.GetUtcNow();

    /// <summary>Gets the current time. It follows forward jumps in the system time but never moves backward.</summary>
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
