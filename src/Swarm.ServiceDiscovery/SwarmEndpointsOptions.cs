// SPDX-License-Identifier: Apache-2.0
namespace Swarm.ServiceDiscovery;

/// <summary>Options for <see cref="SwarmEndpoints"/>. They are validated on construction and must not be modified afterward.</summary>
public sealed class SwarmEndpointsOptions
{
    /// <summary>
    /// Gets or sets the path to the client file that <c>AddSwarmEndpoints</c> uses to connect to the cluster. Create the file with
    /// <c>swarmctl client create NAME --read-only</c>.
    /// </summary>
    /// <value>The default is null, which requires a <see cref="Client.SwarmClient"/> to be registered in the service container.</value>
    public string? ClientFile { get; set; }

    /// <summary>
    /// Gets the names or IDs of the cluster networks this application can reach. Tasks on these networks are addressed directly. If the
    /// application runs as a task, its networks are detected automatically.
    /// </summary>
    /// <value>Empty by default.</value>
    public IList<string> Networks { get; } = [];

    /// <summary>Gets or sets how long calls wait for the initial cluster state to load.</summary>
    /// <value>The default is 10 seconds. Must not be negative.</value>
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
