// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Internal;

/// <summary>The implementation for nodes without cluster networking. This type is thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NoTaskNetworks : ITaskNetworks
{
    private NoTaskNetworks() { }

    /// <summary>Gets the singleton instance.</summary>
    public static NoTaskNetworks Instance { get; } = new();

    /// <inheritdoc/>
    public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        Check(task);
        return Task.FromResult<TaskNamespace?>(null);
    }

    /// <inheritdoc/>
    public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        Check(task);
        return Task.FromResult<IReadOnlyList<ContainerNetwork>>([]);
    }

    /// <inheritdoc/>
    public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default) => Task.CompletedTask;

    // An attachment without addresses is to a node-local network, which is allowed.
    private static void Check(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.Networks.FirstOrDefault(static n => n.Addresses.Count > 0) is { } attachment)
        {
            throw new TaskControllerException(
                $"this node cannot connect tasks to network {attachment.Network?.Spec?.Annotations?.Name}. Enable networking on the node."
            );
        }
    }
}
