// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime;

/// <summary>
/// A controller that can copy files into and out of its task, from the time the task is prepared until it is removed. Calls can overlap
/// with each other and with the controller's other calls.
/// </summary>
public interface ITaskFileSource
{
    /// <summary>Writes files and directories, and creates missing parents. Everything that is created belongs to the task's user.</summary>
    /// <param name="files">The files. Existing files are overwritten.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    /// <returns>A task that completes when the program can see the files.</returns>
    /// <exception cref="SwarmException">A path cannot be written (InvalidArgument), or the disk is full (ResourceExhausted).</exception>
    Task WriteFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken = default);

    /// <summary>Reads a file or a directory tree, without following symbolic links.</summary>
    /// <param name="path">An absolute path, or one relative to the task's working directory.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    /// <returns>The item at <paramref name="path"/>, and then its descendants, with each directory before its contents.</returns>
    /// <exception cref="SwarmException">
    /// The path does not exist (NotFound), or passes through a symbolic link or leaves the task's files (InvalidArgument).
    /// </exception>
    IAsyncEnumerable<TaskFile> ReadFilesAsync(string path, CancellationToken cancellationToken = default);

    /// <summary>Like <see cref="ReadFilesAsync"/>, but the caller doesn't read any content.</summary>
    /// <param name="path">An absolute path, or one relative to the task's working directory.</param>
    /// <param name="depth">How many levels of descendants to include. With 0, only the item itself is returned.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    IAsyncEnumerable<TaskFile> ListFilesAsync(string path, int depth, CancellationToken cancellationToken = default) =>
        ReadFilesAsync(path, cancellationToken)
            .Take(depth == 0 ? 1 : int.MaxValue)
            .Where(file => file.Path.AsSpan().Count('/') < Math.Max(1, depth));

    /// <summary>Renames a file or directory, replacing any file at the new path and creating missing parents.</summary>
    /// <exception cref="SwarmException">The path does not exist (NotFound), or the executor can't move files (Unimplemented).</exception>
    Task MoveFileAsync(string path, string newPath, CancellationToken cancellationToken = default) =>
        throw new SwarmException(SwarmErrorCode.Unimplemented, "this task's executor cannot move files. Run a command such as mv instead");

    /// <summary>Deletes a file, a link, or a directory, which must be empty unless <paramref name="recursive"/> is true.</summary>
    /// <exception cref="SwarmException">The path does not exist (NotFound), or the executor can't delete files (Unimplemented).</exception>
    Task DeleteFileAsync(string path, bool recursive, CancellationToken cancellationToken = default) =>
        throw new SwarmException(
            SwarmErrorCode.Unimplemented,
            "this task's executor cannot delete files. Run a command such as rm instead"
        );
}
