// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Layers;
using Swarm.Core;
using Swarm.Unix.Internal;

namespace Swarm.Agent.Tasks;

/// <summary>Stores blobs as files, in one directory per task. All I/O runs in the given mailbox. Thread-safe.</summary>
internal sealed class FileTaskBlobStore(string root, Mailbox mailbox, long quota = 8L << 30) : ITaskBlobStore
{
    // Null when the files must be measured again.
    private long? _usedBytes;

    public Task<IReadOnlyDictionary<string, long>> ListAsync(string taskId, CancellationToken cancellationToken = default) =>
        RunAsync<IReadOnlyDictionary<string, long>>(() =>
            GetFiles(Combine(root, taskId)).ToDictionary(static f => f.Name, static f => f.Length)
        );

    public Task<byte[]> ReadAsync(string taskId, string name, long offset, int count, CancellationToken cancellationToken = default) =>
        RunAsync(() => Read(Combine(Combine(root, taskId), name), offset, count));

    public Task WriteAsync(
        string taskId,
        string name,
        long offset,
        ReadOnlyMemory<byte> data,
        bool flush,
        CancellationToken cancellationToken = default
    ) => ChangeAsync(() => Write(Combine(root, taskId), name, offset, data.Span, flush));

    public Task DeleteAsync(string taskId, string? name, CancellationToken cancellationToken = default) =>
        ChangeAsync(() => Delete(name is null ? Combine(root, taskId) : Combine(Combine(root, taskId), name)));

    public Task PruneAsync(IReadOnlyCollection<string> knownTaskIds, CancellationToken cancellationToken = default) =>
        ChangeAsync(() =>
        {
            string[] directories = Directory.Exists(root) ? Directory.GetDirectories(root) : [];
            directories.ExceptBy(knownTaskIds, static path => Path.GetFileName(path)).ToList().ForEach(Delete);
        });

    private static string Combine(string directory, string name) =>
        name.Length > 0 && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? Path.Combine(directory, name)
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"'{name}' cannot be used as a file name");

    private static FileInfo[] GetFiles(string directory) =>
        Directory.Exists(directory) ? new DirectoryInfo(directory).GetFiles("*", SearchOption.AllDirectories) : [];

    private static byte[] Read(string path, long offset, int count)
    {
        using FileStream file = File.OpenRead(path);
        byte[] data = new byte[Math.Clamp(file.Length - offset, 0, count)];
        file.Position = offset;
        file.ReadExactly(data);
        return data;
    }

    private void Write(string directory, string name, long offset, ReadOnlySpan<byte> data, bool flush)
    {
        if (offset == 0)
        {
            PrivateFiles.CreateDirectory(root);
            PrivateFiles.CreateDirectory(directory);
        }

        _usedBytes ??= GetFiles(root).Sum(static found => found.Length);
        if (!flush && (_usedBytes + data.Length > quota || !DiskReserve.ForOutput.HasRoom(root, data.Length)))
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"'{root}' has reached its quota of {quota >> 20} MiB, or its disk is nearly full"
            );
        }

        using FileStream file = PrivateFiles.Open(Combine(directory, name), FileMode.OpenOrCreate, FileAccess.Write, FileShare.Read);
        long length = file.Length;
        if (length < offset)
        {
            throw new IOException($"'{name}' was truncated by another program");
        }

        if (length > offset)
        {
            file.SetLength(offset);
        }

        file.Position = offset;
        file.Write(data);
        _usedBytes += offset + data.Length - length;
        if (flush)
        {
            file.Flush(flushToDisk: true);
            PrivateFiles.SyncDirectory(directory);
            PrivateFiles.SyncDirectory(root);
        }
    }

    private void Delete(string path)
    {
        if (Directory.Exists(path))
        {
            _usedBytes -= GetFiles(path).Sum(static file => file.Length);
            Directory.Delete(path, recursive: true);
        }
        else if (File.Exists(path))
        {
            _usedBytes -= new FileInfo(path).Length;
            File.Delete(path);
        }
    }

    private Task ChangeAsync(Action change) =>
        RunAsync(() =>
        {
            change();
            return true;
        });

    private Task<T> RunAsync<T>(Func<T> work) =>
        mailbox.InvokeAsync(() =>
        {
            try
            {
                return work();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _usedBytes = null;
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot access task data in '{root}': {e.Message}", e);
            }
        });
}
