// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

#pragma warning disable RS0026 // The overloads differ in a required parameter.
/// <summary>A sandbox's files, with the permissions of its user. Get them from <see cref="Sandbox.Files"/>. Thread-safe.</summary>
/// <remarks>
/// A path is absolute or relative to the working directory, and can't contain <c>..</c>. Symbolic links are never followed. Files can be
/// read even after the main program has exited. Calls throw <see cref="SwarmException"/> with NotFound, PermissionDenied, InvalidArgument
/// for the wrong kind of file, ResourceExhausted for a full disk or an exceeded limit, or Unavailable if a read was interrupted. A file is
/// replaced atomically, and keeps its permissions unless you upload a file whose mode isn't 0644. A file whose name can't be replaced, such
/// as a mounted one, is overwritten in place. Paths can't lead into <c>/proc</c>.
/// </remarks>
public class SandboxFiles
{
    private const int DefaultMaxMemory = 64 << 20;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected SandboxFiles() { }

    internal SandboxFiles(SwarmClient client, SandboxSession session)
    {
        Tasks = client.Tasks;
        Session = session;
    }

    private TaskOperations Tasks => field ?? throw TestDoubles.NotOverridden();

    private SandboxSession Session => field ?? throw TestDoubles.NotOverridden();

    /// <summary>Writes a text file, as UTF-8. Missing directories are created.</summary>
    /// <exception cref="ArgumentException">The path is invalid, or the text has a lone surrogate.</exception>
    public virtual Task WriteAsync(string path, string content, CancellationToken cancellationToken = default) =>
        WriteAsync(path, LoneSurrogates.ToUtf8(content), cancellationToken);

    /// <summary>Writes a file. Missing directories are created.</summary>
    public virtual Task WriteAsync(string path, byte[] content, CancellationToken cancellationToken = default) =>
        WriteAsync(path, new MemoryStream(content ?? throw new ArgumentNullException(nameof(content))), cancellationToken);

    /// <summary>Writes a file of any size. Missing directories are created.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="content">The content, from its current position. If it cannot seek, it is buffered in a temporary file.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    public virtual async Task WriteAsync(string path, Stream content, CancellationToken cancellationToken = default)
    {
        LocalFiles.CheckTaskPath(path);
        ArgumentNullException.ThrowIfNull(content);
        await using FileStream? buffer = content.CanSeek
            ? null
            : File.Create(Path.GetTempFileName(), bufferSize: 0, FileOptions.DeleteOnClose);
        if (buffer is not null)
        {
            await content.CopyToAsync(buffer, cancellationToken);
            buffer.Position = 0;
            content = buffer;
        }

        long start = content.Position;
        await SendAsync(Describe, cancellationToken);

        IEnumerable<TaskFile> Describe()
        {
            content.Position = start;
            return [new TaskFile(path) { Content = content, Length = content.Length - start }];
        }
    }

    /// <summary>Creates a directory and its missing parents. Does nothing if it exists.</summary>
    public virtual Task CreateDirectoryAsync(string path, CancellationToken cancellationToken = default)
    {
        LocalFiles.CheckTaskPath(path);
        return SendAsync(
            () => [new TaskFile(path) { Kind = TaskFileKind.Directory, Mode = (UnixFileMode)0b111_101_101 }],
            cancellationToken
        );
    }

    /// <summary>Copies a local file or directory into the sandbox.</summary>
    /// <param name="localPath">The file or directory. Symbolic links in it are copied as links.</param>
    /// <param name="path">Its path in the sandbox.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    public virtual Task UploadAsync(string localPath, string path, CancellationToken cancellationToken = default)
    {
        LocalFiles.CheckTaskPath(path);
        return SendAsync(() => LocalFiles.Read(localPath, path), cancellationToken);
    }

    /// <summary>Reads a file of up to 64 MiB as UTF-8. Invalid sequences become U+FFFD.</summary>
    public virtual async Task<string> ReadTextAsync(string path, CancellationToken cancellationToken = default) =>
        Encoding.UTF8.GetString(await ReadBytesAsync(path, cancellationToken));

    /// <summary>Reads a file of up to 64 MiB.</summary>
    public virtual async Task<byte[]> ReadBytesAsync(string path, CancellationToken cancellationToken = default)
    {
        using var content = new MemoryStream();
        await ReadAsync(path, content, DefaultMaxMemory, cancellationToken);
        return content.ToArray();
    }

    /// <summary>Copies a file to a stream.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="destination">Receives the content, and is left open.</param>
    /// <param name="maxBytes">The largest file to accept, because a sandbox can create a huge sparse one for free. Default: 1 GiB.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    public virtual async Task ReadAsync(
        string path,
        Stream destination,
        long maxBytes = LocalTree.DefaultMaxBytes,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(destination);
        await foreach (TaskFile file in ReceiveAsync(taskId => Tasks.ReadFilesAsync(taskId, path, cancellationToken), cancellationToken))
        {
            if (file.Kind != TaskFileKind.File)
            {
                string reason = file.Kind == TaskFileKind.Directory ? "it is a directory. Use DownloadAsync" : LocalFiles.LinkReason;
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot read '{path}' because {reason}");
            }

            if (file.Length > maxBytes)
            {
                throw new SwarmException(
                    SwarmErrorCode.ResourceExhausted,
                    $"'{path}' has {file.Length} bytes, which exceeds the limit of {maxBytes}. Call ReadAsync with a higher maxBytes"
                );
            }

            await file.Content.CopyToAsync(destination, cancellationToken);
            return;
        }
    }

    /// <summary>Copies a file or directory to the local disk.</summary>
    /// <param name="path">The file or directory in the sandbox.</param>
    /// <param name="localPath">Its local path. Nothing is written outside it.</param>
    /// <param name="maxBytes">The limit for the total size, in which each item counts as at least 4 KiB. Default: 1 GiB.</param>
    /// <param name="cancellationToken">Cancels the transfer. No incomplete file is left.</param>
    /// <returns>The special files, and the links to outside the download, which were skipped. Each comes with its reason.</returns>
    /// <exception cref="IOException">A file or directory was not saved, for example because it is unreadable or the disk is full.</exception>
    /// <remarks>The result holds up to 8 million characters. An entry for the path itself counts any further items.</remarks>
    public virtual Task<IReadOnlyDictionary<string, string>> DownloadAsync(
        string path,
        string localPath,
        long maxBytes = LocalTree.DefaultMaxBytes,
        CancellationToken cancellationToken = default
    ) =>
        new LocalTree(localPath).SaveAllAsync(
            path,
            ReceiveAsync(taskId => Tasks.ReadFilesAsync(taskId, path, cancellationToken), cancellationToken),
            maxBytes,
            cancellationToken
        );

    /// <summary>Lists a directory's contents, in no particular order.</summary>
    /// <param name="path">The directory.</param>
    /// <param name="recursive">Whether to include subdirectories' contents, each after its directory.</param>
    /// <param name="cancellationToken">Stops the listing.</param>
    /// <returns>The items. A sandbox can have millions, so limit how many you keep.</returns>
    /// <remarks>
    /// A recursive listing reports a directory that it can't enter as <see cref="TaskFileKind.Other"/>: one that is unreadable, is over 128
    /// levels deep, or has a path of over 3,500 bytes.
    /// </remarks>
    public virtual async IAsyncEnumerable<SandboxFile> ListAsync(
        string path,
        bool recursive = false,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        await foreach (TaskFile file in ListAsync(path, recursive ? int.MaxValue : 1, cancellationToken))
        {
            if (file.Path.Length > 0)
            {
                yield return Describe(path, file);
            }
            else if (file.Kind != TaskFileKind.Directory)
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot list '{path}' because it is a file or a symbolic link");
            }
        }
    }

    /// <summary>Describes a file, directory or link, or returns null if there is none.</summary>
    public virtual async Task<SandboxFile?> GetInfoAsync(string path, CancellationToken cancellationToken = default)
    {
        try
        {
            return Describe(path, await ListAsync(path, depth: 0, cancellationToken).FirstAsync(cancellationToken));
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound && e.Reason is null)
        {
            return null;
        }
    }

    /// <summary>Renames a file or directory within one file system. A file at the new path is replaced, and missing parents are created.</summary>
    /// <remarks>This is never retried, so after Unavailable, check whether it has happened.</remarks>
    public virtual async Task MoveAsync(string path, string newPath, CancellationToken cancellationToken = default)
    {
        LocalFiles.CheckTaskPath(path);
        LocalFiles.CheckTaskPath(newPath);
        using IDisposable use = Session.KeepAlive();

        // The lookup waits through a node restart, and finds out if the sandbox is gone.
        await GetInfoAsync(path, cancellationToken);
        await Session.CallAsync(
            new TaskRequest
            {
                TaskId = SandboxSession.GetCurrentTaskId(Session.Info),
                MoveFile = new() { Path = path, NewPath = newPath },
            },
            cancellationToken
        );
    }

    /// <summary>Deletes a file, link or directory. Does nothing if there is none.</summary>
    /// <param name="path">The path.</param>
    /// <param name="recursive">Whether to delete a directory that isn't empty.</param>
    /// <param name="cancellationToken">Cancels the call. Some files may be gone already.</param>
    public virtual async Task DeleteAsync(string path, bool recursive = false, CancellationToken cancellationToken = default)
    {
        LocalFiles.CheckTaskPath(path);
        using IDisposable use = Session.KeepAlive();
        try
        {
            await Session.OnRunningTaskAsync(taskId => Session.CallAsync(CreateRequest(taskId), cancellationToken), cancellationToken);
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.NotFound && e.Reason is null)
        {
            // It is already gone.
        }

        TaskRequest CreateRequest(string taskId) =>
            new()
            {
                TaskId = taskId,
                DeleteFile = new() { Path = path, Recursive = recursive },
            };
    }

    private static SandboxFile Describe(string root, TaskFile file) =>
        new(LocalFiles.Join(root, file.Path), file.Kind, file.Length, file.Mode, file.ModifiedAt);

    private IAsyncEnumerable<TaskFile> ListAsync(string path, int depth, CancellationToken cancellationToken)
    {
        LocalFiles.CheckTaskPath(path);
        return ReceiveAsync(taskId => Tasks.ReceiveFilesAsync(CreateRequest(taskId), path, cancellationToken), cancellationToken);

        TaskRequest CreateRequest(string taskId) =>
            new()
            {
                TaskId = taskId,
                ListFiles = new() { Path = path, Depth = depth },
            };
    }

    private async Task SendAsync(Func<IEnumerable<TaskFile>> files, CancellationToken cancellationToken)
    {
        using IDisposable use = Session.KeepAlive();
        await Session.OnRunningTaskAsync(taskId => Tasks.WriteFilesAsync(taskId, files(), cancellationToken), cancellationToken);
    }

    // Only opening is retried, because the files may have changed by the time a transfer could resume.
    private async IAsyncEnumerable<TaskFile> ReceiveAsync(
        Func<string, IAsyncEnumerable<TaskFile>> open,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using IDisposable use = Session.KeepAlive();
        IAsyncEnumerator<TaskFile> files = null!;
        bool hasFile = false;
        await Session.OnFilesAsync(OpenAsync, cancellationToken);
        await using (files)
        {
            while (hasFile)
            {
                yield return files.Current;
                hasFile = await files.MoveNextAsync();
            }
        }

        async Task OpenAsync(string taskId)
        {
            files = open(taskId).GetAsyncEnumerator(cancellationToken);
            hasFile = await files.MoveNextAsync();
        }
    }
}
