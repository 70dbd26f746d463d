// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Tasks;

namespace Swarm.Agent;

/// <summary>
/// Stores tasks in memory. Use this store for tests and simulations, and for hosts whose tasks end with the process. To simulate a disk
/// that survives a crash, pass the same instance to a second agent. Not thread-safe.
/// </summary>
public sealed class InMemoryTaskStateStore : ITaskStateStore
{
    private readonly SortedDictionary<string, StoredTask> _tasks = new(StringComparer.Ordinal);

    /// <summary>Gets the stored tasks, ordered by task id.</summary>
    public IReadOnlyCollection<StoredTask> Tasks => _tasks.Values;

    /// <inheritdoc/>
    /// <remarks>Holds up to 1 GiB.</remarks>
    public ITaskBlobStore Blobs { get; } = new InMemoryTaskBlobStore();

    /// <inheritdoc/>
    public Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken) =>
        Task.FromResult<IReadOnlyList<StoredTask>>([.. _tasks.Values]);

    /// <inheritdoc/>
    public Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken)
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
    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
