// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime;

/// <summary>The networks of a node that cannot connect tasks to networks of the cluster. Thread-safe.</summary>
internal sealed class NoTaskNetworks : ITaskNetworks
{
    private NoTaskNetworks() { }

    /// <summary>The only instance.</summary>
    public static NoTaskNetworks Instance { get; } = new();

    public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        Check(task);
        return Task.FromResult<TaskNamespace?>(null);
    }

    public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        Check(task);
        return Task.FromResult<IReadOnlyList<ContainerNetwork>>([]);
    }

    public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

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
