// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>Limits for a check.</summary>
internal sealed class LinearizabilityOptions
{
    /// <summary>
    /// Gets or sets the maximum number of stored states for all keys together: 2,000,000 by default, at least 1. Then the checker gives up.
    /// </summary>
    public long MaxStates { get; set; } = 2_000_000;

    /// <summary>
    /// Gets or sets the maximum time, as measured by <see cref="Time"/>: 30 s by default, more than zero. Then the checker gives up.
    /// </summary>
    public TimeSpan Budget { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// Gets or sets the clock for <see cref="Budget"/>. Null by default: then only <see cref="MaxStates"/> limits the check.
    /// </summary>
    public TimeProvider? Time { get; set; }

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        if (MaxStates < 1 || Budget <= TimeSpan.Zero)
        {
            throw new ArgumentException("MaxStates and Budget of a linearizability check must be more than zero.");
        }
    }
}
