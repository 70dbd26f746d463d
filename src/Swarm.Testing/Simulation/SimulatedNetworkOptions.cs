// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>Options for the faults of a <see cref="SimulatedNetwork"/>.</summary>
public sealed class SimulatedNetworkOptions
{
    /// <summary>Gets or sets the minimum time from sending to receiving.</summary>
    /// <value>100 µs by default.</value>
    public TimeSpan MinDelay { get; set; } = TimeSpan.FromMicroseconds(100);

    /// <summary>Gets or sets the maximum time from sending to receiving.</summary>
    /// <value>5 ms by default. At least <see cref="MinDelay"/>.</value>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromMilliseconds(5);

    /// <summary>Gets or sets the probability that a message is lost. All later messages on its connection are then also lost.</summary>
    /// <value>0 by default. From 0 to 1.</value>
    public double LossProbability { get; set; }

    /// <summary>Gets or sets the probability that a message breaks its connection.</summary>
    /// <value>0 by default. From 0 to 1.</value>
    public double ResetProbability { get; set; }

    /// <summary>Checks the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    internal void Validate()
    {
        if (MinDelay < TimeSpan.Zero || MaxDelay < MinDelay)
        {
            throw new ArgumentException("SimulatedNetworkOptions: MinDelay must be at least 0, and MaxDelay must be at least MinDelay.");
        }

        if (LossProbability is not (>= 0 and <= 1) || ResetProbability is not (>= 0 and <= 1))
        {
            throw new ArgumentException("SimulatedNetworkOptions: LossProbability and ResetProbability must be from 0 to 1.");
        }
    }
}
