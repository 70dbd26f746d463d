// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime;

/// <summary>The implementation for nodes without cluster networking. This type is thread-safe.</summary>
internal sealed class NoTaskNetworks : ITaskNetworks
{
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
