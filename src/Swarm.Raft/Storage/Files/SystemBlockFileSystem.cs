// SPDX-License-Identifier: Apache-2.0
using Swarm.Unix.Internal;

namespace Swarm.Raft.Storage;

/// <summary>The operating system's file system. New files and directories have owner-only access, including on Windows.</summary>
internal sealed class SystemBlockFileSystem : IBlockFileSystem
{
    /// <inheritdoc/>
    public void CreateDirectory(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        string full = Path.GetFullPath(path);
        if (Directory.Exists(full))
        {
            return;
        }

        string? parent = Path.GetDirectoryName(full);
        if (parent is not null)
        {
            CreateDirectory(parent);
        }

        try
        {
            PrivateFiles.CreateDirectory(full);
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.Create, full);
        }

        if (parent is not null)
        {
            SyncDirectory(parent);
        }
    }

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        try
        {
            return Directory.Exists(directory)
                ? [.. Directory.EnumerateFiles(directory).Select(f => Path.GetFileName(f)).Order(StringComparer.Ordinal)]
                : [];
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.List, directory);
        }
    }

    /// <inheritdoc/>
    public bool Exists(string path) => File.Exists(path);

    /// <inheritdoc/>
    public IBlockFile Create(string path) => OpenAs(DiskOperation.Create, path, FileMode.Create, FileAccess.ReadWrite, Shared);

    /// <inheritdoc/>
    public IBlockFile Open(string path, bool writable) =>
        OpenAs(DiskOperation.Open, path, FileMode.Open, writable ? FileAccess.ReadWrite : FileAccess.Read, Shared);

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        try
        {
            PrivateFiles.Move(from, to, overwrite: true);
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.Rename, from);
        }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        try
        {
            File.Delete(path);
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.Delete, path);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path)
    {
        try
        {
            PrivateFiles.SyncDirectory(path);
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, DiskOperation.SyncDirectory, path);
        }
    }

    /// <inheritdoc/>
    public IDisposable Lock(string path)
    {
        try
        {
            // On Unix, FileShare.None uses flock, which is released when the process exits or crashes.
            SystemBlockFile file = OpenAs(DiskOperation.Lock, path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            return new DirectoryLock(Path.GetDirectoryName(Path.GetFullPath(path))!, file);
        }
        catch (IOException e)
        {
            var known = e as LogIOException;
            throw new LogIOException(
                DiskOperation.Lock,
                path,
                0,
                $"{known?.Reason ?? e.Message}. The directory is already in use by this or another process. "
                    + "Stop whatever is using it first",
                known?.ErrorNumber ?? e.HResult,
                e
            );
        }
    }

    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private static SystemBlockFile OpenAs(DiskOperation operation, string path, FileMode mode, FileAccess access, FileShare share)
    {
        try
        {
            return new SystemBlockFile(path, PrivateFiles.Open(path, mode, access, share));
        }
        catch (Exception e) when (DiskErrors.IsDiskError(e))
        {
            throw DiskErrors.From(e, operation, path);
        }
    }
}
