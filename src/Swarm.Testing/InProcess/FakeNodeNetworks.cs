// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Testing;

/// <summary>
/// Lets a test node take tasks that have networks or published ports. The managers assign real addresses, but nothing on the machine
/// changes. Thread-safe.
/// </summary>
internal sealed class FakeNodeNetworks : INodeNetworks
{
    public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default)
    {
        string[] drivers = [NetworkObjects.Bridge, NetworkObjects.Host, NetworkObjects.Overlay];
        return Task.FromResult(new NodeDescription { Engine = new() { Plugins = { drivers.Select(NetworkObjects.DescribeDriver) } } });
    }

    public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        RejectOverlays(task);
        return Task.FromResult<TaskNamespace?>(null);
    }

    public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        RejectOverlays(task);
        return Task.FromResult<IReadOnlyList<ContainerNetwork>>([]);
    }

    public Task ConfigureAsync(Node node, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task SetKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    public Task FollowAsync(CallInvoker manager, string sessionId, CancellationToken closed) => Task.CompletedTask;

    public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default) => Task.CompletedTask;

    // Only the executors of real processes and containers ask to be connected.
    private static void RejectOverlays(ClusterTask task)
    {
        if (task.Networks.FirstOrDefault(static n => n.Addresses.Count > 0) is { } attachment)
        {
            string? network = attachment.Network?.Spec?.Annotations?.Name;
            throw new TaskControllerException(
                $"Swarm.Testing's networks are fake, so a real process or container cannot join {network}. "
                    + "Call UseFakeImage, or test on a real node"
            );
        }
    }
}
