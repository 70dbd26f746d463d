// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for <see cref="NetworkDoctor"/>.</summary>
public sealed class NetworkDoctorOptions
{
    /// <summary>Gets the names of the networks to check.</summary>
    /// <value>The default is empty, which checks all networks used by running tasks, up to 32.</value>
    public IList<string> Networks { get; } = [];

    /// <summary>The maximum number of networks to check. Each node's probe task joins all of them.</summary>
    internal const int MaxNetworks = 32;

    /// <summary>Gets or sets how long the check waits for the nodes.</summary>
    /// <value>The default is 2 minutes. Must be greater than zero.</value>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(2);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">An option is out of range. The message names it.</exception>
    internal void Validate()
    {
        if (Timeout <= TimeSpan.Zero)
        {
            throw new ArgumentException($"{nameof(Timeout)} must be greater than 0, not {Timeout}.");
        }
    }
}
