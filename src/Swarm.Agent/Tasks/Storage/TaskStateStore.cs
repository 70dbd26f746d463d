// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Agent.Layers;
using Swarm.Core;

namespace Swarm.Agent;

/// <summary>Persists the agent's tasks so that a node can resume them after a crash, even if no manager is reachable.</summary>
/// <remarks>The agent calls one method at a time from its mailbox, so blocking I/O must run elsewhere.</remarks>
public abstract class TaskStateStore : IAsyncDisposable
{
    internal TaskStateStore() { }

    /// <summary>Gets the store for the tasks' input and captured output. The agent uses it only after <see cref="LoadAsync"/>.</summary>
    internal abstract ITaskBlobStore Blobs { get; }

    /// <summary>Gets the storage for snapshots. The agent uses it only after <see cref="LoadAsync"/>.</summary>
    internal abstract ILayerDisk Layers { get; }

    /// <summary>Creates a store in a single file that survives <c>kill -9</c> and power loss. The agent opens and locks the file.</summary>
    /// <param name="path">
    /// The file path. The file and its directory are created if needed. A new file is accessible only to its owner. A corrupt file is
    /// renamed with a <c>.corrupt</c> suffix and replaced.
    /// </param>
    /// <param name="mailboxes">The mailbox factory for blocking I/O, or null to use the thread pool.</param>
    /// <param name="logger">The logger for corruption warnings, or null to disable logging.</param>
    /// <exception cref="ArgumentException"><paramref name="path"/> is null or empty.</exception>
    public static TaskStateStore InFile(string path, IMailboxFactory? mailboxes = null, ILogger? logger = null) =>
        new FileTaskStateStore(path, mailboxes, logger);

    /// <summary>
    /// Creates a store in memory, for tests and for hosts whose tasks don't outlive the process. To simulate a disk that survives a crash,
    /// pass the same store to a second agent.
    /// </summary>
    public static TaskStateStore InMemory() => new InMemoryTaskStateStore();

    /// <summary>Opens the store and reads all tasks.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The tasks, ordered by ID.</returns>
    /// <exception cref="SwarmException">The store cannot be read. The message gives its location and a suggested fix.</exception>
    internal abstract Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken);

    /// <summary>Atomically writes a batch of tasks. Once the call succeeds, the data survives a machine crash.</summary>
    /// <param name="writes">The writes to apply. If a task appears more than once, the last write wins.</param>
    /// <param name="cancellationToken">Cancels the wait. The writes may still happen.</param>
    /// <returns>A task that completes when the data is durable.</returns>
    /// <exception cref="SwarmException">The writes failed. Nothing was written.</exception>
    internal abstract Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken);

    /// <summary>Deletes all tasks with their input and output, and all snapshots. Call it only while no agent is using the store.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <exception cref="SwarmException">The store cannot be read or written.</exception>
    public async Task ClearAsync(CancellationToken cancellationToken = default)
    {
        IReadOnlyList<StoredTask> tasks = await LoadAsync(cancellationToken);
        await WriteAsync([.. tasks.Select(static t => new TaskStateWrite(t.Task.Id, null))], cancellationToken);
        await Blobs.PruneAsync([], cancellationToken);
        await ClearLayersAsync();
    }

    /// <inheritdoc/>
    public abstract ValueTask DisposeAsync();

    /// <summary>Gets whether the node holds any part of a snapshot.</summary>
    internal virtual Task<bool> HasLayersAsync() => Task.FromResult(Layers.List().Count > 0);

    private protected virtual Task ClearLayersAsync()
    {
        new LayerStore(Layers).Delete(static _ => true);
        return Task.CompletedTask;
    }
}
