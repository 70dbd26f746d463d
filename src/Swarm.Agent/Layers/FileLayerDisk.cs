// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Swarm.Core;
using Swarm.Unix.Internal;

namespace Swarm.Agent.Layers;

/// <summary>Keeps layers in a directory that only its owner can access. Thread-safe.</summary>
internal sealed class FileLayerDisk(string root, DiskReserve reserve) : ILayerDisk
{
    // Flushing a whole layer at once would stall the Raft log's own flushes.
    private const long FlushBytes = 16 << 20;

    // ENOSPC, EDQUOT, and ERROR_DISK_FULL on Windows.
    private static readonly int[] FullErrors = [28, 122, unchecked((int)0x80070070)];

    public SortedDictionary<string, long> List() =>
        Run(() =>
        {
            var files = new SortedDictionary<string, long>(StringComparer.Ordinal);
            foreach (string path in Directory.Exists(root) ? Directory.GetFiles(root) : [])
            {
                if (new FileInfo(path) is { Exists: true } file)
                {
                    files[file.Name] = file.Length;
                }
            }

            return files;
        });

    public long? GetLength(string name) => Run<long?>(() => new FileInfo(Path.Combine(root, name)) is { Exists: true } f ? f.Length : null);

    public int Read(string name, long offset, Span<byte> buffer)
    {
        try
        {
            using FileStream file = Open(name, FileMode.Open, FileAccess.Read);
            file.Position = offset;
            return file.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false);
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return 0;
        }
        catch (Exception e) when (IsDiskError(e))
        {
            throw Explain(e);
        }
    }

    public void RequireRoom(long bytes) =>
        Run(() =>
        {
            if (!Directory.Exists(root))
            {
                PrivateFiles.CreateDirectory(root);
                PrivateFiles.SyncDirectory(Path.GetDirectoryName(root)!);
            }

            return reserve.HasRoom(root, bytes) ? true : throw Full();
        });

    public void Append(string name, ReadOnlySpan<byte> data)
    {
        RequireRoom(data.Length);
        try
        {
            using FileStream file = Open(name, FileMode.Append, FileAccess.Write);
            file.Write(data);
            file.Flush(flushToDisk: file.Position % FlushBytes < data.Length);
        }
        catch (Exception e) when (IsDiskError(e))
        {
            throw Explain(e);
        }
    }

    public void Commit(string name, string newName) =>
        Run(() =>
        {
            using (FileStream file = Open(name, FileMode.Open, FileAccess.Write))
            {
                file.Flush(flushToDisk: true);
            }

            PrivateFiles.Move(Path.Combine(root, name), Path.Combine(root, newName), overwrite: true);
            PrivateFiles.SyncDirectory(root);
            return true;
        });

    public void Delete(string name)
    {
        if (GetLength(name) is not null)
        {
            Run(() =>
            {
                File.Delete(Path.Combine(root, name));
                return true;
            });
        }
    }

#pragma warning disable RS0030 // Salts must never repeat. Simulations keep layers in memory.
    public byte[] CreateSalt(string name) => RandomNumberGenerator.GetBytes(LayerCipher.SaltBytes);
#pragma warning restore RS0030

    private static bool IsDiskError(Exception error) => error is IOException or UnauthorizedAccessException;

    private FileStream Open(string name, FileMode mode, FileAccess access) =>
        PrivateFiles.Open(Path.Combine(root, name), mode, access, FileShare.ReadWrite | FileShare.Delete);

    private SwarmException Full() =>
        new(SwarmErrorCode.ResourceExhausted, $"the disk of '{root}' is too full for snapshots. Delete some, or free other space");

    private SwarmException Explain(Exception error) =>
        FullErrors.Contains(error.HResult)
            ? Full()
            : new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot access the snapshots in '{root}': {error.Message}", error);

    private T Run<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception e) when (IsDiskError(e))
        {
            throw Explain(e);
        }
    }
}
