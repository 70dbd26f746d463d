// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// A thread-safe system clock that can fire a chosen timeout on demand. This lets a test use a timeout generous enough for any machine
/// without waiting for it to elapse.
/// </summary>
/// <param name="limit">The timeout duration to intercept. Other timers are unaffected.</param>
internal sealed class ManualTimeoutClock(TimeSpan limit) : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly List<Action> _timeouts = [];

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime == limit)
        {
            lock (_gate)
            {
                _timeouts.Add(() => callback(state));
            }
        }

        return base.CreateTimer(callback, state, dueTime, period);
    }

    /// <summary>Fires all matching timeouts created so far.</summary>
    public void FireTimeouts()
    {
        Action[] limits;
        lock (_gate)
        {
            limits = [.. _timeouts];
        }

        Array.ForEach(limits, static end => end());
    }
}
