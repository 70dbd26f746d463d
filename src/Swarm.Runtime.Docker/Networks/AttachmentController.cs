// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime.Docker.Attachments;

/// <summary>
/// Controls a task that only holds the addresses of a user's container. The networks of the node end it when the engine has disconnected the
/// container: they ask the managers to remove the task. So the task continues until then, also after a restart of this program.
/// </summary>
/// <param name="containers">The ids of users' containers. They are known a moment after the task is running.</param>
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

/// <summary>The ids of users' containers in networks of the cluster, by the tasks that hold their addresses. Thread-safe.</summary>
internal sealed class AttachedContainers
{
    private volatile Dictionary<string, string> _ids = new(StringComparer.Ordinal);

    /// <summary>Raised when a container has changed.</summary>
    public event EventHandler? Changed;

    /// <summary>Gets the id of a container. Returns null if it is not known yet.</summary>
    public string? Find(string taskId) => _ids.GetValueOrDefault(taskId);

    /// <summary>Replaces all ids.</summary>
    /// <param name="ids">The ids by task. Do not change them after the call.</param>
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
