// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Swarm.Unix.Internal;

namespace Swarm.Unix;

/// <summary>
/// The type, inode, owner and permissions of a file, read without opening the file. Opening a named pipe would wait for its other end, and
/// opening a device can have any effect.
/// </summary>
/// <param name="Kind">The type of the file.</param>
/// <param name="Inode">The inode number in the file system. 0 if the system is not Linux.</param>
/// <param name="User">The id of the owner. 0 if the system is not Linux.</param>
/// <param name="Group">The id of the group. 0 if the system is not Linux.</param>
/// <param name="Mode">The permissions. <see cref="UnixFileMode.None"/> if the system is not Linux.</param>
public readonly record struct FileStatus(FileKind Kind, ulong Inode, uint User, uint Group, UnixFileMode Mode)
{
    // Offsets of statx(2). Its layout is the same on all architectures, unlike the layout of stat(2).
    private const int StructureSize = 256;
    private const int UserOffset = 20;
    private const int GroupOffset = 24;
    private const int ModeOffset = 28;
    private const int InodeOffset = 32;
    private const int MountOffset = 144;
    private const int PermissionMask = 0xfff;

    private const uint Mask =
        Linux.STATX_TYPE | Linux.STATX_MODE | Linux.STATX_UID | Linux.STATX_GID | Linux.STATX_INO | Linux.STATX_MNT_ID;

    private const UnixFileMode OthersWrite = UnixFileMode.GroupWrite | UnixFileMode.OtherWrite;

    /// <summary>Gets a value indicating whether other users than the owner can write to the file.</summary>
    public bool IsWritableByOthers => (Mode & OthersWrite) != 0;

    /// <summary>Gets the id of the mount that contains the file. 0 before Linux 5.8.</summary>
    internal ulong MountId { get; private init; }

    /// <summary>Gets the status of the file at a path.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="followLink">True gets the status of the target if the path is a symbolic link. Default: false.</param>
    /// <returns>The status. <see cref="FileKind.None"/> if the file does not exist.</returns>
    /// <exception cref="IOException">The status cannot be read.</exception>
    public static FileStatus Get(string path, bool followLink = false)
    {
        ArgumentNullException.ThrowIfNull(path);
        return OperatingSystem.IsLinux()
            ? Get(LibC.CurrentDirectory, LibC.ToCString(path), followLink ? 0 : Linux.AT_SYMLINK_NOFOLLOW)
            : new FileStatus(Guess(path), 0, 0, 0, UnixFileMode.None);
    }

    /// <summary>Gets the status of an open file.</summary>
    /// <param name="file">The open file.</param>
    /// <returns>The status.</returns>
    /// <exception cref="IOException">The status cannot be read.</exception>
    public static FileStatus Get(SafeHandle file)
    {
        ArgumentNullException.ThrowIfNull(file);
        return OperatingSystem.IsLinux()
            ? Get(file, "\0"u8, Linux.AT_EMPTY_PATH)
            : new FileStatus(FileKind.Regular, 0, 0, 0, UnixFileMode.None);
    }

    internal static FileStatus Get(SafeHandle directory, ReadOnlySpan<byte> name, int flags)
    {
        Span<byte> buffer = stackalloc byte[StructureSize];
        if (LibC.statx(directory, in MemoryMarshal.GetReference(name), flags, Mask, ref MemoryMarshal.GetReference(buffer)) == 0)
        {
            return Read(buffer);
        }

        return Marshal.GetLastPInvokeError() is Linux.ENOENT or Linux.ENOTDIR
            ? default
            : throw new IOException(Marshal.GetLastPInvokeErrorMessage());
    }

    private static FileStatus Read(ReadOnlySpan<byte> buffer)
    {
        int mode = BitConverter.ToUInt16(buffer[ModeOffset..]);
        FileKind kind = (mode & Linux.S_IFMT) switch
        {
            Linux.S_IFREG => FileKind.Regular,
            Linux.S_IFDIR => FileKind.Directory,
            Linux.S_IFSOCK => FileKind.Socket,
            Linux.S_IFLNK => FileKind.Link,
            Linux.S_IFIFO => FileKind.Pipe,
            _ => FileKind.Device,
        };
        return new FileStatus(
            kind,
            BitConverter.ToUInt64(buffer[InodeOffset..]),
            BitConverter.ToUInt32(buffer[UserOffset..]),
            BitConverter.ToUInt32(buffer[GroupOffset..]),
            (UnixFileMode)(mode & PermissionMask)
        )
        {
            MountId = (BitConverter.ToUInt32(buffer) & Linux.STATX_MNT_ID) != 0 ? BitConverter.ToUInt64(buffer[MountOffset..]) : 0,
        };
    }

    // On other systems, an existing file that has no size and is neither a directory nor a link counts as a socket.
    private static FileKind Guess(string path)
    {
        var file = new FileInfo(path);
        if (Directory.Exists(path))
        {
            return FileKind.Directory;
        }

        if (!file.Exists)
        {
            return FileKind.None;
        }

        if (file.LinkTarget is not null)
        {
            return FileKind.Link;
        }

        return file.Length > 0 ? FileKind.Regular : FileKind.Socket;
    }
}
