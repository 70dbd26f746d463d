// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Internal;

/// <summary>The networks of a node that cannot connect tasks to networks of the cluster. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class NoTaskNetworks : ITaskNetworks
{
    private NoTaskNetworks() { }

    /// <summary>The only instance.</summary>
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

    // Networks without addresses exist on each node.
    private static void Check(ClusterTask task)
    {
        ArgumentNullException.ThrowIfNull(task);
        if (task.Networks.FirstOrDefault(static n => n.Addresses.Count > 0) is { } attachment)
        {
            throw new TaskControllerException(
                $"this node cannot connect tasks to the network {attachment.Network?.Spec?.Annotations?.Name}. Enable the networks of the node."
            );
        }
    }
}
