// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store;

/// <summary>The time of a turn, and the start of waits that began at a stored time.</summary>
public readonly record struct ControllerTime
{
    /// <summary>Gets the time of the turn.</summary>
    public DateTimeOffset Now { get; init; }

    /// <summary>Gets the time when the controller was initialized: at the start of the term, or after the last step of the clock.</summary>
    public DateTimeOffset Since { get; init; }

    /// <summary>Gets how far the clock was set forward at <see cref="Since"/>. Negative if it was set back, otherwise zero.</summary>
    public TimeSpan Step { get; init; }

    /// <summary>
    /// Gets how far <see cref="Now"/> has run ahead of the elapsed time, through steps of the clock that are too small to be a <see cref="Step"/>.
    /// A wait that must never end early adds the growth of this value.
    /// </summary>
    public TimeSpan Drift { get; init; }

    /// <summary>Gets the time of a past event on the present clock. Use it to compute the end of a delay or a timeout.</summary>
    /// <param name="stamp">The stored time of the event. It can be from a clock that was wrong.</param>
    /// <returns>A time that is not later than <see cref="Now"/>.</returns>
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
