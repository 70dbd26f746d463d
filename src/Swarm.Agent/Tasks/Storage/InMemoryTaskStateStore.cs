// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Layers;
using Swarm.Agent.Tasks;

namespace Swarm.Agent;

/// <summary>Stores tasks in memory. Not thread-safe.</summary>
internal sealed class InMemoryTaskStateStore : TaskStateStore
{
    private readonly SortedDictionary<string, StoredTask> _tasks = new(StringComparer.Ordinal);

    /// <summary>Gets the stored tasks, ordered by ID.</summary>
    internal IReadOnlyCollection<StoredTask> Tasks => _tasks.Values;

    /// <inheritdoc/>
    /// <remarks>Holds up to 1 GiB.</remarks>
    internal override ITaskBlobStore Blobs { get; } = new InMemoryTaskBlobStore();

    /// <inheritdoc/>
    /// <remarks>Holds up to 1 GiB.</remarks>
    internal override InMemoryLayerDisk Layers { get; } = new();

    /// <inheritdoc/>
    internal override Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<StoredTask>>([.. _tasks.Values]);

    /// <inheritdoc/>
    internal override Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(writes);
        foreach (TaskStateWrite write in writes)
        {
            if (write.Value is null)
            {
                _tasks.Remove(write.TaskId);
            }
            else
            {
                _tasks[write.TaskId] = write.Value;
            }
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
