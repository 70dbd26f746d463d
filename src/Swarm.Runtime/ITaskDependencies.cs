// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>The secrets, configs and cluster volumes that the managers assigned to this node. Thread-safe.</summary>
public interface ITaskDependencies
{
    /// <summary>Gets a secret.</summary>
    /// <param name="id">The id of the secret.</param>
    /// <returns>The secret. Do not change it. Null if the node does not have this secret, or does not have it yet.</returns>
    Secret? GetSecret(string id);

    /// <summary>Gets a config.</summary>
    /// <param name="id">The id of the config.</param>
    /// <returns>The config. Do not change it. Null if the node does not have this config, or does not have it yet.</returns>
    Config? GetConfig(string id);

    /// <summary>
    /// Gets the path at which a cluster volume is available on this node. The agent prepares and starts a task only when its volumes are
    /// available.
    /// </summary>
    /// <param name="id">The id of the volume (<see cref="VolumeAttachment.Id"/>).</param>
    /// <returns>An absolute path. Null if the volume is not available on this node.</returns>
    string? GetVolumePath(string id) => null;

    /// <summary>Gets the object that connects tasks to networks.</summary>
    /// <value>Default: <see cref="NoTaskNetworks"/>, which rejects tasks that need networks of the cluster.</value>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    ITaskNetworks Networks => NoTaskNetworks.Instance;

    /// <summary>Asks a manager for the public addresses of all nodes. Default: none, for an executor outside a cluster.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    /// <exception cref="TaskControllerException">Temporary: no manager is reachable. Fatal: the manager does not support this.</exception>
    [EditorBrowsable(EditorBrowsableState.Never)]
    Task<IReadOnlyList<IPAddress>> GetNodeAddressesAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult<IReadOnlyList<IPAddress>>([]);
}
