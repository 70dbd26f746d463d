// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// The system clock, on which one timeout can end early. So a test can use a limit that no machine is too slow for, and does not wait
/// until it ends. Thread-safe.
/// </summary>
/// <param name="limit">The length of the timeout. Timers of other lengths are not changed.</param>
internal sealed class ClockWithEarlyLimit(TimeSpan limit) : TimeProvider
{
    private readonly Lock _gate = new();
    private readonly List<Action> _limits = [];

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        if (dueTime == limit)
        {
            lock (_gate)
            {
                _limits.Add(() => callback(state));
            }
        }

        return base.CreateTimer(callback, state, dueTime, period);
    }

    /// <summary>Ends the timeout for all work that has started.</summary>
    public void EndLimit()
    {
        Action[] limits;
        lock (_gate)
        {
            limits = [.. _limits];
        }

        Array.ForEach(limits, static end => end());
    }
}
