// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Agent;

/// <summary>
/// Stores bulk data for tasks, such as captured output. The agent calls it from its mailbox, which must not be blocked. Calls can overlap,
/// must take effect in order, and report failures as <see cref="SwarmException"/>.
/// </summary>
internal interface ITaskBlobStore
{
    /// <summary>Gets the names of a task's blobs, with their lengths in bytes.</summary>
    Task<IReadOnlyDictionary<string, long>> ListAsync(string taskId, CancellationToken cancellationToken = default);

    /// <summary>Reads <paramref name="count"/> bytes, or fewer if the blob is shorter.</summary>
    Task<byte[]> ReadAsync(string taskId, string name, long offset, int count, CancellationToken cancellationToken = default);

    /// <summary>Creates a blob, or replaces everything from an offset onward. A completed write survives a process crash.</summary>
    /// <param name="taskId">The task that owns the blob.</param>
    /// <param name="name">A name made of ASCII letters, digits and hyphens.</param>
    /// <param name="offset">The byte position, which is at most the blob's length.</param>
    /// <param name="data">The bytes. A failed write may store a prefix of them.</param>
    /// <param name="flush">Whether the whole blob must also survive a power loss. Such writes are small, and exempt from any quota.</param>
    /// <param name="cancellationToken">Cancels the call. The write may still happen.</param>
    Task WriteAsync(
        string taskId,
        string name,
        long offset,
        ReadOnlyMemory<byte> data,
        bool flush,
        CancellationToken cancellationToken = default
    );

    /// <summary>Deletes a blob if it exists, or all of a task's blobs if <paramref name="name"/> is null.</summary>
    Task DeleteAsync(string taskId, string? name, CancellationToken cancellationToken = default);

    /// <summary>Deletes the blobs of all tasks except the given ones.</summary>
    Task PruneAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default);
}
