// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// The number of assignment messages that a manager sends in a second. It grows slowly while the timers of the dispatcher fire on time, and
/// is halved if one is late: heartbeats wait in the same queues. Delay-based congestion control works in this way. Not thread-safe.
/// </summary>
/// <param name="min">The lowest rate, and the rate after a quiet time.</param>
internal sealed class AssignmentRate(int min)
{
    private const int MaxFactor = 16;

    // With a timer every 10 ms, the rate doubles in a third of a second.
    private const double Growth = 1.02;

    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(30);

    private double _factor = 1;

    public double PerSecond => min * _factor;

    /// <summary>Changes the rate while messages wait for it.</summary>
    /// <param name="delay">How late the timer has fired.</param>
    public void OnTimer(TimeSpan delay) => _factor = Math.Clamp(delay > MaxDelay ? _factor / 2 : _factor * Growth, 1, MaxFactor);

    public void Reset() => _factor = 1;
}
