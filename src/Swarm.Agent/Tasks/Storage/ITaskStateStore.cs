// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent;

/// <summary>
/// Stores the agent's tasks. With this state, a node can continue its tasks after a crash, even if no manager is reachable. The agent calls
/// one method at a time, from its mailbox. Implementations must not block the mailbox: run blocking I/O elsewhere.
/// </summary>
public interface ITaskStateStore : IAsyncDisposable
{
    /// <summary>Gets the store for the tasks' input and captured output. The agent uses it only after <see cref="LoadAsync"/>.</summary>
    ITaskBlobStore Blobs { get; }

    /// <summary>Opens the store and reads all tasks.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The tasks, ordered by id.</returns>
    /// <exception cref="SwarmException">The store cannot be read. The message contains the location and what to do.</exception>
    Task<IReadOnlyList<StoredTask>> LoadAsync(CancellationToken cancellationToken);

    /// <summary>Writes a batch of tasks, all or none. After the call succeeds, the data survives a crash of the machine.</summary>
    /// <param name="writes">The writes. If a task occurs twice, the later write counts.</param>
    /// <param name="cancellationToken">Cancels the wait. The writes may still happen.</param>
    /// <returns>Completes when the data is durable.</returns>
    /// <exception cref="SwarmException">The writes failed. Nothing was written.</exception>
    Task WriteAsync(IReadOnlyList<TaskStateWrite> writes, CancellationToken cancellationToken);
}
