// SPDX-License-Identifier: Apache-2.0
namespace Swarm.ServiceDiscovery;

/// <summary>Options for <see cref="SwarmEndpoints"/>. They are validated when it is created. Do not change them after that.</summary>
public sealed class SwarmEndpointsOptions
{
    /// <summary>
    /// Gets or sets the path of a client file, with which <c>AddSwarmEndpoints</c> connects to the cluster. Create it with
    /// <c>swarmctl client create NAME --read-only</c>.
    /// </summary>
    /// <value>Default: null. Then the services of the program must contain a <see cref="Client.SwarmClient"/>.</value>
    public string? ClientFile { get; set; }

    /// <summary>
    /// Gets the names or ids of networks of the cluster that this program can reach. In these networks, it uses the addresses of the tasks
    /// themselves. In addition, it finds the networks in which it runs as a task.
    /// </summary>
    /// <value>Default: none.</value>
    public IList<string> Networks { get; } = [];

    /// <summary>Gets or sets how long calls wait at first until the state of the cluster is known.</summary>
    /// <value>Default: 10 s. Must not be negative.</value>
    public TimeSpan StartTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (StartTimeout < TimeSpan.Zero)
        {
            throw new ArgumentException($"SwarmEndpointsOptions.StartTimeout ({StartTimeout}) must not be negative.");
        }
    }
}
