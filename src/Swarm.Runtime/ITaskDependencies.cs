// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>Provides the secrets, configs and cluster volumes assigned to this node. Implementations are thread-safe.</summary>
public interface ITaskDependencies
{
    /// <summary>Gets an empty set of dependencies, for tasks that run outside a cluster.</summary>
    static ITaskDependencies None { get; } = new NoTaskDependencies();

    /// <summary>Gets a secret.</summary>
    /// <param name="id">The secret ID.</param>
    /// <returns>The secret, or null if it is not currently available on this node. Do not modify it.</returns>
    Secret? GetSecret(string id);

    /// <summary>Gets a config.</summary>
    /// <param name="id">The config ID.</param>
    /// <returns>The config, or null if it is not currently available on this node. Do not modify it.</returns>
    Config? GetConfig(string id);

    /// <summary>Gets a cluster volume's local path. The agent does not prepare or start a task until its volumes are available.</summary>
    /// <param name="id">The volume ID (<see cref="VolumeAttachment.Id"/>).</param>
    /// <returns>An absolute path, or null if the volume is not available on this node.</returns>
    string? GetVolumePath(string id) => null;

    /// <summary>Gets the service that attaches tasks to networks.</summary>
    /// <value>The default is <see cref="ITaskNetworks.None"/>, which rejects tasks that require cluster networks.</value>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    ITaskNetworks Networks => ITaskNetworks.None;

    /// <summary>
    /// Asks a manager for the public addresses of all nodes. The default implementation, for executors outside a cluster, returns an empty
    /// list.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    /// <exception cref="TaskControllerException">Temporary: no manager is reachable. Fatal: the manager does not support this.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    Task<IReadOnlyList<IPAddress>> GetNodeAddressesAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult<IReadOnlyList<IPAddress>>([]);
}
