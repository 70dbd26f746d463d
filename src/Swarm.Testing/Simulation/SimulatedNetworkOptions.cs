// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>Latency and fault options for a <see cref="SimulatedNetwork"/>.</summary>
public sealed class SimulatedNetworkOptions
{
    /// <summary>Gets or sets the minimum one-way latency.</summary>
    /// <value>The default is 100 µs.</value>
    public TimeSpan MinDelay { get; set; } = TimeSpan.FromMicroseconds(100);

    /// <summary>Gets or sets the maximum one-way latency.</summary>
    /// <value>Must be at least <see cref="MinDelay"/>. The default is 5 ms.</value>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromMilliseconds(5);

    /// <summary>Gets or sets the probability that a message is lost, along with all later messages on the same connection.</summary>
    /// <value>From 0 to 1. The default is 0.</value>
    public double LossProbability { get; set; }

    /// <summary>Gets or sets the probability that a message triggers a connection reset.</summary>
    /// <value>From 0 to 1. The default is 0.</value>
    public double ResetProbability { get; set; }

    /// <summary>Validates the options.</summary>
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
