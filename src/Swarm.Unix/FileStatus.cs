// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Swarm.Unix.Internal;

namespace Swarm.Unix;

/// <summary>
/// A file's type, inode, owner and permissions. These are read without opening the file, because opening a named pipe can block and opening
/// a device can have side effects.
/// </summary>
/// <param name="Kind">The type of the file.</param>
/// <param name="Inode">The inode number, or 0 on Windows.</param>
/// <param name="User">The owner's user ID, or 0 on Windows.</param>
/// <param name="Group">The group ID, or 0 on Windows.</param>
/// <param name="Mode">The permissions, or <see cref="UnixFileMode.None"/> on Windows.</param>
public readonly record struct FileStatus(FileKind Kind, ulong Inode, uint User, uint Group, UnixFileMode Mode)
{
    // Field offsets for statx(2), which, unlike stat(2), uses the same layout on every architecture.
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

    /// <summary>Gets a value indicating whether users other than the owner can write to the file.</summary>
    public bool IsWritableByOthers => (Mode & OthersWrite) != 0;

    /// <summary>Gets the ID of the mount containing the file, or 0 before Linux 5.8.</summary>
    internal ulong MountId { get; private init; }

    /// <summary>Gets the status of the specified file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="followLink">Whether to follow a symbolic link and report on its target. The default is false.</param>
    /// <returns>The file status, whose kind is <see cref="FileKind.None"/> if the file does not exist.</returns>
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

    // Mode bits are the same on all Unix systems.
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

        // On Windows, a socket appears as an empty reparse point with no link target.
        return isReparsePoint && file.Length == 0 ? FileKind.Socket : FileKind.Regular;
    }
}
