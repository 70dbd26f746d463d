// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>The current time as seen by a controller, with adjustments for system clock jumps.</summary>
public readonly record struct ControllerTime
{
    /// <summary>Gets the time of the current reconciliation turn.</summary>
    public DateTimeOffset Now { get; init; }

    /// <summary>
    /// Gets the time the controller was initialized, either at the start of the leadership term or after the last clock jump.
    /// </summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>
    /// Gets the size of the clock jump at <see cref="Since"/>: positive if forward, negative if backward, or zero if there was none.
    /// </summary>
    public TimeSpan Step { get; init; }

    /// <summary>
    /// Gets how far <see cref="Now"/> has drifted ahead of elapsed time through clock adjustments too small to count as a
    /// <see cref="Step"/>. To keep a timeout from expiring early, extend it by any increase in this value.
    /// </summary>
    public TimeSpan Drift { get; init; }

    /// <summary>Adjusts a stored timestamp for clock jumps. Use the result as the start of a delay or timeout.</summary>
    /// <param name="stamp">The stored timestamp, which may have come from an inaccurate clock.</param>
    /// <returns>The adjusted time, never later than <see cref="Now"/>.</returns>
    public DateTimeOffset GetStart(DateTimeOffset stamp)
    {
        if (stamp > Now)
        {
            return Step < TimeSpan.Zero && stamp - Since < -Step ? stamp + Step : Since;
        }

        if (stamp < Since && Step > TimeSpan.Zero)
        {
            return Since - stamp > Step ? stamp + Step : Since;
        }

        return stamp;
    }
}
