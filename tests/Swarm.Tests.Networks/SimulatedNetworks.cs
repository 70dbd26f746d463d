// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Agent.Internal;
using Swarm.Agent.Networking;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;
using NetworkTaskState = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Tests;

/// <summary>Simulated node networking that tracks each task's state without touching the kernel.</summary>
/// <param name="time">The node's clock.</param>
/// <param name="applyTime">How long the node takes to apply a message.</param>
internal sealed class SimulatedNetworks(TimeProvider time, TimeSpan applyTime) : INodeNetworks
{
    private readonly NetworkStateWatcher _watcher = new(time, TimeSpan.FromSeconds(1));
    private readonly Dictionary<string, TaskCompletionSource> _drains = new(StringComparer.Ordinal);
    private SortedDictionary<string, NetworkTaskState> _tasks = new(StringComparer.Ordinal);
    private SortedDictionary<string, NetworkTaskState>? _newState;

    public NodeDescription Description { get; init; } = new();

    /// <summary>Returns whether this node's load balancer routes new connections to a task.</summary>
    public bool SendsConnectionsTo(string taskId) => _tasks.GetValueOrDefault(taskId) == NetworkTaskState.Ready;

    public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        Task.FromResult<TaskNamespace?>(null);

    public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(
        ClusterTask task,
        CancellationToken cancellationToken = default
    ) => Task.FromResult<IReadOnlyList<ContainerNetwork>>([]);

    public async Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        if (!IsDrained(task.Id))
        {
            var drained = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            _drains[task.Id] = drained;
            using CancellationTokenRegistration registration = cancellationToken.Register(() => drained.TrySetCanceled(cancellationToken));
            await drained.Task;
        }
    }

    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task<NodeDescription> DescribeAsync(CancellationToken cancellationToken = default) => Task.FromResult(Description);

    public Task ConfigureAsync(Node node, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task SetKeysAsync(IReadOnlyList<EncryptionKey> keys, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task ReconcileAsync(IReadOnlyCollection<string>? knownTaskIds, CancellationToken cancellationToken = default) =>
        Task.CompletedTask;

    public Task FollowAsync(CallInvoker manager, string sessionId, CancellationToken closed) =>
        _watcher.RunAsync(manager, sessionId, ApplyAsync, closed);

    private bool IsDrained(string taskId) => _tasks.GetValueOrDefault(taskId, NetworkTaskState.Drained) == NetworkTaskState.Drained;

    private async Task ApplyAsync(NetworkChanges message, CancellationToken cancellationToken)
    {
        await Task.Delay(applyTime, time, cancellationToken);
        if (message.Number == 1)
        {
            _newState = new SortedDictionary<string, NetworkTaskState>(StringComparer.Ordinal);
        }

        SortedDictionary<string, NetworkTaskState> tasks = _newState ?? _tasks;
        foreach (NetworkChange change in message.Changes.Where(static c => c.Task is not null))
        {
            if (change.IsRemoved)
            {
                tasks.Remove(change.Task.Id);
            }
            else
            {
                tasks[change.Task.Id] = change.Task.State;
            }
        }

        if (message.IsComplete && _newState is not null)
        {
            _tasks = _newState;
            _newState = null;
        }

        foreach (string id in _drains.Keys.Where(IsDrained).ToArray())
        {
            if (_drains.Remove(id, out TaskCompletionSource? drained))
            {
                drained.TrySetResult();
            }
        }
    }
}
