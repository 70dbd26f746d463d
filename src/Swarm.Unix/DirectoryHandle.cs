// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Unix;

/// <summary>
/// A handle to an open directory, used to create, write and delete files without following symbolic links. Use it when a privileged process
/// works in a directory that other users can modify. With path-based APIs, an attacker could swap a directory for a symbolic link between
/// calls and redirect the operation. This class requires Linux and is not thread-safe.
/// </summary>
[SupportedOSPlatform("linux")]
public sealed class DirectoryHandle : IDisposable
{
    private const uint Unchanged = uint.MaxValue;

    private readonly SafeFileHandle _handle;
    private readonly string _path;

    private DirectoryHandle(SafeFileHandle handle, string path)
    {
        _handle = handle;
        _path = path;
    }

    /// <summary>Gets the current owner, permissions and inode of the directory.</summary>
    public FileStatus Status => FileStatus.Get(_handle);

    /// <summary>Opens a directory. Its ancestors must be owned by a trusted user.</summary>
    /// <param name="path">The path of the directory.</param>
    /// <returns>A directory handle that the caller must dispose.</returns>
    /// <exception cref="DirectoryNotFoundException">The directory does not exist.</exception>
    /// <exception cref="IOException">The path is not a directory, is a symbolic link, or cannot be opened.</exception>
    public static DirectoryHandle Open(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        return Open(LibC.CurrentDirectory, LibC.ToCString(path), path);
    }

    /// <summary>
    /// Opens or creates a directory and verifies that only the current user can write to it. Use this method in world-writable locations
    /// such as /dev/shm, where another user may have created the path first.
    /// </summary>
    /// <param name="path">The directory path. The parent directory must exist.</param>
    /// <param name="mode">The permissions to apply if the directory is created.</param>
    /// <returns>A directory handle that the caller must dispose.</returns>
    /// <exception cref="UnauthorizedAccessException">The directory is owned or writable by another user.</exception>
    /// <exception cref="IOException">The directory cannot be created or opened.</exception>
    public static DirectoryHandle OpenPrivate(string path, UnixFileMode mode)
    {
        ArgumentNullException.ThrowIfNull(path);
        byte[] name = LibC.ToCString(path);
        if (LibC.mkdirat(LibC.CurrentDirectory, in name[0], (uint)mode) != 0 && Marshal.GetLastPInvokeError() != Linux.EEXIST)
        {
            throw Failure($"cannot create directory {path}");
        }

        return CheckOwner(Open(path));
    }

    /// <summary>Opens a subdirectory.</summary>
    /// <param name="name">The name of the directory.</param>
    /// <returns>A directory handle that the caller must dispose.</returns>
    /// <exception cref="DirectoryNotFoundException">The directory does not exist.</exception>
    /// <exception cref="IOException">The entry is a symbolic link, is not a directory, or cannot be opened.</exception>
    public DirectoryHandle OpenDirectory(string name) => Open(_handle, ToName(name), Path.Combine(_path, name));

    /// <summary>Creates and opens a subdirectory.</summary>
    /// <param name="name">The name of the directory.</param>
    /// <param name="mode">The permissions, subject to the process umask.</param>
    /// <returns>A directory handle that the caller must dispose.</returns>
    /// <exception cref="UnauthorizedAccessException">Another user has replaced the new directory.</exception>
    /// <exception cref="IOException">The name is already in use, or the directory cannot be created.</exception>
    public DirectoryHandle CreateDirectory(string name, UnixFileMode mode)
    {
        byte[] bytes = ToName(name);
        string path = Path.Combine(_path, name);
        return LibC.mkdirat(_handle, in bytes[0], (uint)mode) == 0
            ? CheckOwner(Open(_handle, bytes, path))
            : throw Failure($"cannot create directory {path}");
    }

    /// <summary>Creates a file in this directory, failing if it already exists.</summary>
    /// <param name="name">The name of the file.</param>
    /// <param name="content">The content of the file.</param>
    /// <param name="mode">The exact permissions, regardless of the process umask.</param>
    /// <param name="user">The owner's user ID, or null for the current user.</param>
    /// <param name="group">The group ID, or null to keep the default group.</param>
    /// <exception cref="IOException">The name is already in use, or the file cannot be written.</exception>
    public void CreateFile(string name, ReadOnlySpan<byte> content, UnixFileMode mode, uint? user = null, uint? group = null)
    {
        string path = Path.Combine(_path, name);
        int flags = Linux.O_WRONLY | Linux.O_CREAT | Linux.O_EXCL | ArchitectureConstants.Current.O_NOFOLLOW;
        using SafeFileHandle file = LibC.TryOpen(_handle, ToName(name), flags, LibC.OwnerOnly);
        if (file.IsInvalid)
        {
            throw Failure($"cannot create {path}");
        }

        RandomAccess.Write(file, content, 0);
        SetOwner(file, path, user, group);
        SetMode(file, path, mode);
    }

    /// <summary>Sets the owner of this directory.</summary>
    /// <param name="user">The owner's user ID, or null to leave it unchanged.</param>
    /// <param name="group">The group ID, or null to leave it unchanged.</param>
    /// <exception cref="IOException">The caller does not have the required permission.</exception>
    public void SetOwner(uint? user, uint? group) => SetOwner(_handle, _path, user, group);

    /// <summary>Sets the permissions of this directory.</summary>
    /// <param name="mode">The permissions.</param>
    /// <exception cref="IOException">The caller does not have the required permission.</exception>
    public void SetMode(UnixFileMode mode) => SetMode(_handle, _path, mode);

    /// <summary>
    /// Deletes a file or directory tree without following symbolic links. When running as root, takes ownership of each directory first so
    /// that other users cannot add files during deletion.
    /// </summary>
    /// <param name="name">The name of the file or directory.</param>
    /// <returns>True if the entry was deleted; false if it did not exist.</returns>
    /// <exception cref="IOException">A file cannot be deleted, or the directory contains a mount point.</exception>
    public bool Delete(string name) => new TreeDeletion(_handle, ToName(name), Path.Combine(_path, name)).Run();

    /// <summary>Deletes a file or directory tree. The parent directory must be owned by a trusted user.</summary>
    /// <returns>True if the path was deleted; false if it did not exist.</returns>
    /// <exception cref="IOException">A file cannot be deleted, or the directory contains a mount point.</exception>
    public static bool DeleteTree(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        return new TreeDeletion(LibC.CurrentDirectory, LibC.ToCString(path), path).Run();
    }

    /// <inheritdoc/>
    public void Dispose() => _handle.Dispose();

    private static DirectoryHandle Open(SafeHandle parent, byte[] name, string path)
    {
        if (!ArchitectureConstants.IsSupported)
        {
            throw new PlatformNotSupportedException("Directory descriptor operations require Linux on x64 or arm64.");
        }

        SafeFileHandle handle = LibC.TryOpen(
            parent,
            name,
            Linux.O_RDONLY | ArchitectureConstants.Current.O_DIRECTORY | ArchitectureConstants.Current.O_NOFOLLOW
        );
        return handle.IsInvalid ? throw Failure($"cannot open directory {path}") : new DirectoryHandle(handle, path);
    }

    private static DirectoryHandle CheckOwner(DirectoryHandle directory)
    {
        FileStatus status = directory.Status;
        if (status.User == LibC.geteuid() && !status.IsWritableByOthers)
        {
            return directory;
        }

        directory.Dispose();
        throw new UnauthorizedAccessException($"{directory._path} belongs to another user, or other users can write to it");
    }

    private static byte[] ToName(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return name is not ("." or "..") && !name.Contains('/')
            ? LibC.ToCString(name)
            : throw new ArgumentException($"'{name}' is not a valid file name.", nameof(name));
    }

    private static void SetOwner(SafeHandle file, string path, uint? user, uint? group)
    {
        if ((user ?? group) is not null && LibC.fchown(file, user ?? Unchanged, group ?? Unchanged) != 0)
        {
            throw Failure($"cannot set the owner of {path}");
        }
    }

    private static void SetMode(SafeHandle file, string path, UnixFileMode mode)
    {
        if (LibC.fchmod(file, (uint)mode) != 0)
        {
            throw Failure($"cannot set the permissions of {path}");
        }
    }

    private static IOException Failure(string what)
    {
        int errno = Marshal.GetLastPInvokeError();
        return errno == Linux.ENOENT
            ? new DirectoryNotFoundException($"{what}: {Marshal.GetPInvokeErrorMessage(errno)}")
            : LibC.Failure(what, errno);
    }
}
