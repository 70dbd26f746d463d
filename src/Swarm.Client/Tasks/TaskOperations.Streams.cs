// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

public partial class TaskOperations
{
    /// <summary>Writes files into a task, on any node. Missing directories are created, and existing files are overwritten.</summary>
    /// <param name="id">The task's full ID.</param>
    /// <param name="files">The files, which will belong to the task's user.</param>
    /// <param name="cancellationToken">Cancels the transfer. The file in progress may be left incomplete.</param>
    /// <returns>A task that completes when the files are written.</returns>
    /// <exception cref="SwarmException">The task is unreachable, a path cannot be written, or the disk is full.</exception>
    public virtual async Task WriteFilesAsync(string id, IEnumerable<TaskFile> files, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(files);
        await using TaskChannel channel = await Calls.OpenAsync(new TaskRequest { TaskId = id, Upload = true }, cancellationToken);

        // Sending before the node has accepted saves a round trip.
        await channel.SendFilesAsync(files.ToAsyncEnumerable(), cancellationToken);
        await channel.ReadAsync(cancellationToken);
        await channel.ReadAsync(cancellationToken);
    }

    /// <summary>Streams a file or a directory tree out of a task, on any node. Symbolic links are listed, but never followed.</summary>
    /// <param name="id">The task's full ID.</param>
    /// <param name="path">An absolute path, or one relative to the task's working directory.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    /// <returns>The item at <paramref name="path"/>, and then its descendants. Their paths never contain <c>..</c>.</returns>
    /// <exception cref="SwarmException">The task is unreachable, or the path does not exist (NotFound).</exception>
    public virtual IAsyncEnumerable<TaskFile> ReadFilesAsync(string id, string path, CancellationToken cancellationToken = default) =>
        ReceiveFilesAsync(new TaskRequest { TaskId = id, Download = path }, path, cancellationToken);

    internal async IAsyncEnumerable<TaskFile> ReceiveFilesAsync(
        TaskRequest request,
        string path,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        LocalFiles.CheckTaskPath(path);
        await using TaskChannel channel = await Calls.OpenAsync(request, cancellationToken);
        await foreach (TaskFile file in channel.ReadFilesAsync(cancellationToken))
        {
            yield return LocalFiles.IsBelowRoot(file.Path)
                ? file
                : throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"the node sent '{UntrustedText.Sanitize(file.Path)}', which is outside '{path}'"
                );
        }
    }

    /// <summary>Copies a local file or directory into a task.</summary>
    /// <param name="id">The task's full ID.</param>
    /// <param name="localPath">The file or directory. Symbolic links in it are copied as links.</param>
    /// <param name="path">Its path in the task.</param>
    /// <param name="cancellationToken">Cancels the transfer. The file in progress may be left incomplete.</param>
    /// <returns>A task that completes when the files are written.</returns>
    /// <exception cref="SwarmException">The task is unreachable, a path cannot be written, or the disk is full.</exception>
    public virtual Task CopyToAsync(string id, string localPath, string path, CancellationToken cancellationToken = default)
    {
        LocalFiles.CheckTaskPath(path);
        return WriteFilesAsync(id, LocalFiles.Read(localPath, path), cancellationToken);
    }

    /// <summary>Copies a file or directory from a task to the local disk.</summary>
    /// <param name="id">The task's full ID.</param>
    /// <param name="path">The file or directory in the task.</param>
    /// <param name="localPath">Its local path. Nothing is written outside it.</param>
    /// <param name="maxBytes">The limit for the total size, in which each item counts as at least 4 KiB. Default: 1 GiB.</param>
    /// <param name="cancellationToken">Cancels the transfer. No incomplete file is left.</param>
    /// <returns>The special files, and the links to outside the download, which were skipped. Each comes with its reason.</returns>
    /// <exception cref="IOException">A file or directory was not saved, for example because it is unreadable or the disk is full.</exception>
    /// <remarks>The result holds up to 8 million characters. An entry for the path itself counts any further items.</remarks>
    /// <exception cref="SwarmException">The task is unreachable, or the path does not exist (NotFound).</exception>
    public virtual Task<IReadOnlyDictionary<string, string>> CopyFromAsync(
        string id,
        string path,
        string localPath,
        long maxBytes = LocalTree.DefaultMaxBytes,
        CancellationToken cancellationToken = default
    ) => new LocalTree(localPath).SaveAllAsync(path, ReadFilesAsync(id, path, cancellationToken), maxBytes, cancellationToken);

    /// <summary>Connects to a TCP port of a running task, on any node. The port does not have to be published.</summary>
    /// <param name="id">The task's full ID.</param>
    /// <param name="port">The port, from 1 to 65,535.</param>
    /// <param name="cancellationToken">Cancels the attempt. It has no effect on an established connection.</param>
    /// <returns>The connection, which the caller disposes. It survives elections.</returns>
    /// <exception cref="SwarmException">The task is unreachable, or nothing is listening (FailedPrecondition).</exception>
    public virtual async Task<TaskConnection> ConnectAsync(string id, int port, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        return await Calls.ConnectAsync(id, port, cancellationToken);
    }
}
