// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Manager;

/// <summary>
/// An adaptive rate limit for assignment messages, similar to delay-based congestion control. The rate grows slowly while dispatcher timers
/// fire on time and halves when one is late, because heartbeats wait in the same queues. This type is not thread-safe.
/// </summary>
/// <param name="min">The minimum rate in messages per second, also used after an idle period.</param>
internal sealed class AssignmentRate(int min)
{
    private const int MaxFactor = 16;

    // With a timer every 10 ms, the rate doubles in a third of a second.
    private const double Growth = 1.02;

    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(30);

    private double _factor = 1;

    public double PerSecond => min * _factor;

    /// <summary>Adjusts the rate while messages are being throttled.</summary>
    /// <param name="delay">How late the timer fired.</param>
    public void OnTimer(TimeSpan delay) => _factor = Math.Clamp(delay > MaxDelay ? _factor / 2 : _factor * Growth, 1, MaxFactor);

    public void Reset() => _factor = 1;
}
