// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Attachments;

/// <summary>
/// Controls an attachment task, which only reserves addresses for a user-created container. The task keeps running, even across node
/// restarts, until the engine disconnects the container and the node asks the managers to remove the task.
/// </summary>
/// <param name="containers">The attached containers, which become known shortly after the task starts.</param>
internal sealed class AttachmentController(ClusterTask task, AttachedContainers containers)
    : TaskControllerBase(task),
        IContainerStatusSource,
        ITaskStatusNotifier
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public event EventHandler? StatusChanged
    {
        add
        {
            containers.Changed += value;

            // After a restart, the container can be found before the agent subscribes, and it may have been renamed in the meantime.
            if (containers.Find(Definition.Id) is not null)
            {
                value?.Invoke(this, EventArgs.Empty);
            }
        }
        remove => containers.Changed -= value;
    }

    public string? Names => containers.Find(Definition.Id)?.Names;

    public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(containers.Find(Definition.Id) is { } found ? new ContainerStatus { ContainerId = found.Id } : null);

    protected override Task OnPrepareAsync(CancellationToken stop) => Task.CompletedTask;

    protected override Task OnStartAsync(CancellationToken stop) => Task.CompletedTask;

    protected override Task OnWaitAsync(CancellationToken stop) => _ended.Task.WaitAsync(stop);

    protected override Task OnShutdownAsync(CancellationToken stop)
    {
        _ended.TrySetResult();
        return Task.CompletedTask;
    }

    protected override Task OnRemoveAsync(CancellationToken stop)
    {
        _ended.TrySetResult();
        return Task.CompletedTask;
    }
}

/// <summary>A user-created container on one cluster network.</summary>
/// <param name="Id">The container ID.</param>
/// <param name="Name">The container name, as listed by the network.</param>
/// <param name="Names">The status tag with its DNS names on that network, or null if the engine has not reported them yet.</param>
/// <param name="Problem">A description of the names that had to be left out, or null.</param>
internal sealed record AttachedContainer(string Id, string Name, string? Names = null, string? Problem = null)
{
    /// <summary>A map from each <c>--link</c> alias to its target, or null if the engine has not reported them yet.</summary>
    public IReadOnlyDictionary<string, string>? Links { get; init; }
}

/// <summary>Maps attachment tasks to user-created containers on cluster networks. Thread-safe.</summary>
internal sealed class AttachedContainers
{
    private volatile Dictionary<string, AttachedContainer> _containers = new(StringComparer.Ordinal);

    /// <summary>Raised when the mapping changes.</summary>
    public event EventHandler? Changed;

    /// <summary>Gets a task's container, or null if it is not known yet.</summary>
    public AttachedContainer? Find(string taskId) => _containers.GetValueOrDefault(taskId);

    /// <summary>Replaces the entire mapping.</summary>
    /// <param name="containers">The containers, keyed by task ID. Must not be modified afterward.</param>
    public void Set(Dictionary<string, AttachedContainer> containers)
    {
        Dictionary<string, AttachedContainer> before = _containers;
        _containers = containers;
        if (containers.Count != before.Count || containers.Any(c => before.GetValueOrDefault(c.Key) != c.Value))
        {
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }
}
