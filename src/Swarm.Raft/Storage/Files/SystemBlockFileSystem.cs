// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Raft.Storage;

/// <summary>
/// The files of the operating system. Only the owner can access new files (0600) and directories (0700). It has no state.
/// </summary>
public sealed class SystemBlockFileSystem : IBlockFileSystem
{
    /// <summary>The only instance.</summary>
    public static readonly SystemBlockFileSystem Instance = new();

    private SystemBlockFileSystem() { }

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
            _ = OperatingSystem.IsWindows()
                ? Directory.CreateDirectory(full)
                : Directory.CreateDirectory(full, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        }
        catch (Exception e) when (DiskErrors.IsDisk(e))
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
        catch (Exception e) when (DiskErrors.IsDisk(e))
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
            File.Move(from, to, overwrite: true);
        }
        catch (Exception e) when (DiskErrors.IsDisk(e))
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
        catch (Exception e) when (DiskErrors.IsDisk(e))
        {
            throw DiskErrors.From(e, DiskOperation.Delete, path);
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            // NTFS journals changes of names in order with the files. There is no call that waits for this.
            return;
        }

        // EINVAL: the file system does not support this call. Some in-memory and network file systems return this error.
        using SafeFileHandle directory = LibC.TryOpen(path, Linux.O_RDONLY);
        if (directory.IsInvalid || (LibC.SyncDirectory(directory) < 0 && Marshal.GetLastPInvokeError() != Linux.EINVAL))
        {
            throw DiskErrors.FromLast(DiskOperation.SyncDirectory, path);
        }
    }

    /// <inheritdoc/>
    public IDisposable Lock(string path)
    {
        try
        {
            // On Unix, FileShare.None uses flock. This lock ends with the process, also after a crash.
            return OpenAs(DiskOperation.Lock, path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (LogIOException e)
        {
            throw new LogIOException(
                DiskOperation.Lock,
                path,
                0,
                $"{e.Reason}. The directory is already in use, by this process or by another one. Stop the other user first",
                e.ErrorNumber,
                e
            );
        }
    }

    private const FileShare Shared = FileShare.ReadWrite | FileShare.Delete;

    private static SystemBlockFile OpenAs(DiskOperation operation, string path, FileMode mode, FileAccess access, FileShare share)
    {
        try
        {
            // Only the handle of this stream is used. But only FileStream can set the permissions of a new file.
            var options = new FileStreamOptions
            {
                Mode = mode,
                Access = access,
                Share = share,
                BufferSize = 0,
            };
            if (mode != FileMode.Open && !OperatingSystem.IsWindows())
            {
                options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            }

            return new SystemBlockFile(path, new FileStream(path, options));
        }
        catch (Exception e) when (DiskErrors.IsDisk(e))
        {
            throw DiskErrors.From(e, operation, path);
        }
    }
}
