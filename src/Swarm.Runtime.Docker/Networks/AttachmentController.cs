// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Docker.Attachments;

/// <summary>
/// Controls an attachment task, which only reserves addresses for a user-created container. The task keeps running, even across node
/// restarts, until the engine disconnects the container and the node asks the managers to remove the task.
/// </summary>
/// <param name="containers">The IDs of attached containers, which become available shortly after the task starts.</param>
internal sealed class AttachmentController(ClusterTask task, AttachedContainers containers)
    : TaskControllerBase(task),
        IContainerStatusSource,
        ITaskStatusNotifier
{
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public event EventHandler? StatusChanged
    {
        add => containers.Changed += value;
        remove => containers.Changed -= value;
    }

    public Task<ContainerStatus?> GetContainerStatusAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(containers.Find(Definition.Id) is { } id ? new ContainerStatus { ContainerId = id } : null);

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

/// <summary>Maps attachment tasks to the IDs of user-created containers on cluster networks. Thread-safe.</summary>
internal sealed class AttachedContainers
{
    private volatile Dictionary<string, string> _ids = new(StringComparer.Ordinal);

    /// <summary>Raised when the mapping changes.</summary>
    public event EventHandler? Changed;

    /// <summary>Gets a task's container ID, or null if it is not known yet.</summary>
    public string? Find(string taskId) => _ids.GetValueOrDefault(taskId);

    /// <summary>Replaces the entire mapping.</summary>
    /// <param name="ids">The container IDs, keyed by task ID. Must not be modified afterward.</param>
    public void Set(Dictionary<string, string> ids)
    {
        Dictionary<string, string> before = _ids;
        _ids = ids;
        if (ids.Count != before.Count || ids.Any(i => before.GetValueOrDefault(i.Key) != i.Value))
        {
            Changed?.Invoke(this, EventArgs.Empty);
        }
    }
}
