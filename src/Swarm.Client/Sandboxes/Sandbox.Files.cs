// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using Swarm.Core;

namespace Swarm.Client;

#pragma warning disable RS0026 // The overloads differ in a required parameter.
public partial class Sandbox
{
    /// <summary>Writes a text file, as UTF-8. Missing directories are created.</summary>
    /// <param name="path">An absolute path, or one relative to the working directory.</param>
    /// <param name="content">The text.</param>
    /// <param name="cancellationToken">Cancels the transfer. The file may be left incomplete.</param>
    /// <returns>A task that completes when the file is written.</returns>
    public virtual Task UploadAsync(string path, string content, CancellationToken cancellationToken = default) =>
        UploadAsync(path, new MemoryStream(Encoding.UTF8.GetBytes(content)), cancellationToken);

    /// <summary>Writes a file of any size. Missing directories are created.</summary>
    /// <param name="path">An absolute path, or one relative to the working directory.</param>
    /// <param name="content">The content, from its current position. If it cannot seek, it is buffered in a temporary file.</param>
    /// <param name="cancellationToken">Cancels the transfer. The file may be left incomplete.</param>
    /// <returns>A task that completes when the file is written.</returns>
    public virtual async Task UploadAsync(string path, Stream content, CancellationToken cancellationToken = default)
    {
        LocalFiles.CheckTaskPath(path);
        ArgumentNullException.ThrowIfNull(content);
        using IDisposable use = KeepAlive();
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
        await Session.OnRunningTaskAsync(SendFileAsync, cancellationToken);

        Task SendFileAsync()
        {
            content.Position = start;
            return Client.Tasks.WriteFilesAsync(
                TaskId,
                [new TaskFile(path) { Content = content, Length = content.Length - start }],
                cancellationToken
            );
        }
    }

    /// <summary>Reads a regular file of any size. To check its length first, use <see cref="ReadFilesAsync"/>.</summary>
    /// <param name="path">An absolute path, or one relative to the working directory. Symbolic links are not followed.</param>
    /// <param name="destination">Receives the content, and is left open.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    /// <returns>A task that completes when the whole file has been copied.</returns>
    /// <exception cref="SwarmException">
    /// The path does not exist (NotFound) or is not a regular file (InvalidArgument), or the transfer was interrupted (Unavailable).
    /// </exception>
    public virtual async Task DownloadAsync(string path, Stream destination, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        await foreach (TaskFile file in ReadFilesAsync(path, cancellationToken))
        {
            if (file.Kind != TaskFileKind.File)
            {
                string reason = file.Kind == TaskFileKind.Directory ? "it is a directory. Use ReadFilesAsync" : LocalFiles.LinkReason;
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot download '{path}' because {reason}");
            }

            await file.Content.CopyToAsync(destination, cancellationToken);
        }
    }

    /// <summary>Streams a file or a directory tree, even after the main program has exited. Symbolic links are never followed.</summary>
    /// <param name="path">An absolute path, or one relative to the working directory.</param>
    /// <param name="cancellationToken">Cancels the transfer.</param>
    /// <returns>The item at <paramref name="path"/>, and then its descendants.</returns>
    /// <exception cref="SwarmException">The path does not exist (NotFound), or the transfer was interrupted (Unavailable).</exception>
    public virtual async IAsyncEnumerable<TaskFile> ReadFilesAsync(
        string path,
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        using IDisposable use = KeepAlive();
        IAsyncEnumerator<TaskFile> files = null!;
        bool hasFile = false;

        // Only opening is retried, because the files may have changed by the time a transfer could resume.
        await Session.OnNodeAsync(OpenAsync, cancellationToken);
        await using (files)
        {
            while (hasFile)
            {
                yield return files.Current;
                hasFile = await files.MoveNextAsync();
            }
        }

        async Task OpenAsync()
        {
            files = Client.Tasks.ReadFilesAsync(TaskId, path, cancellationToken).GetAsyncEnumerator(cancellationToken);
            hasFile = await files.MoveNextAsync();
        }
    }
}
#pragma warning restore RS0026
