// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Swarm.Unix.Internal;

namespace Swarm.Unix;

/// <summary>
/// The type, inode, owner and permissions of a file, read without opening the file. Opening a named pipe would wait for its other end, and
/// opening a device can have any effect.
/// </summary>
/// <param name="Kind">The type of the file.</param>
/// <param name="Inode">The inode number in the file system. 0 on Windows.</param>
/// <param name="User">The id of the owner. 0 on Windows.</param>
/// <param name="Group">The id of the group. 0 on Windows.</param>
/// <param name="Mode">The permissions. <see cref="UnixFileMode.None"/> on Windows.</param>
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
        if (OperatingSystem.IsLinux())
        {
            return Get(LibC.CurrentDirectory, LibC.ToCString(path), followLink ? 0 : Linux.AT_SYMLINK_NOFOLLOW);
        }

        return OperatingSystem.IsMacOS()
            ? MacOS.GetStatus(path, followLink)
            : new FileStatus(GetKindFromAttributes(path, followLink), 0, 0, 0, UnixFileMode.None);
    }

    /// <summary>Gets the status of an open file.</summary>
    /// <param name="file">The open file.</param>
    /// <exception cref="IOException">The status cannot be read.</exception>
    public static FileStatus Get(SafeHandle file)
    {
        ArgumentNullException.ThrowIfNull(file);
        if (OperatingSystem.IsLinux())
        {
            return Get(file, "\0"u8, Linux.AT_EMPTY_PATH);
        }

        return OperatingSystem.IsMacOS() ? MacOS.GetStatus(file) : new FileStatus(FileKind.Regular, 0, 0, 0, UnixFileMode.None);
    }

    [SupportedOSPlatform("linux")]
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

    // The bits of the mode are the same on all Unix systems.
    internal static FileStatus FromMode(int mode, ulong inode, uint user, uint group)
    {
        FileKind kind = (mode & Linux.S_IFMT) switch
        {
            Linux.S_IFREG => FileKind.Regular,
            Linux.S_IFDIR => FileKind.Directory,
            Linux.S_IFSOCK => FileKind.Socket,
            Linux.S_IFLNK => FileKind.Link,
            Linux.S_IFIFO => FileKind.Pipe,
            _ => FileKind.Device,
        };
        return new FileStatus(kind, inode, user, group, (UnixFileMode)(mode & PermissionMask));
    }

    private static FileStatus Read(ReadOnlySpan<byte> buffer)
    {
        FileStatus status = FromMode(
            BitConverter.ToUInt16(buffer[ModeOffset..]),
            BitConverter.ToUInt64(buffer[InodeOffset..]),
            BitConverter.ToUInt32(buffer[UserOffset..]),
            BitConverter.ToUInt32(buffer[GroupOffset..])
        );
        bool hasMount = (BitConverter.ToUInt32(buffer) & Linux.STATX_MNT_ID) != 0;
        return status with { MountId = hasMount ? BitConverter.ToUInt64(buffer[MountOffset..]) : 0 };
    }

    internal static FileKind GetKindFromAttributes(string path, bool followLink)
    {
        var file = new FileInfo(path);
        if (!file.Exists && !Directory.Exists(path))
        {
            return FileKind.None;
        }

        bool isReparsePoint = file.Attributes.HasFlag(FileAttributes.ReparsePoint);
        if (isReparsePoint && file.LinkTarget is not null)
        {
            return followLink ? GetKindFromAttributes(file.ResolveLinkTarget(returnFinalTarget: true)!.FullName, false) : FileKind.Link;
        }

        if (!file.Exists)
        {
            return FileKind.Directory;
        }

        // On Windows, a socket is an empty reparse point that is no link.
        return isReparsePoint && file.Length == 0 ? FileKind.Socket : FileKind.Regular;
    }
}
