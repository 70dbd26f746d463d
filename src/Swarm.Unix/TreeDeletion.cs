// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Unix;

/// <summary>Deletes a file or directory tree that other users may be modifying concurrently.</summary>
/// <remarks>
/// <para>Directories are opened without following links. When running as root, the process takes ownership of each directory before listing
/// it, so no other user can add or replace entries.</para>
/// <para>Nested directories are first moved to the top of the tree, so any depth can be deleted with three descriptors and no recursion.
/// Names are handled as bytes because they may not be valid UTF-8.</para>
/// </remarks>
[SupportedOSPlatform("linux")]
internal sealed unsafe class TreeDeletion(SafeHandle parent, byte[] name, string path)
{
    private const int BufferBytes = 8 * 1024;
    private const uint OwnerOnly = 0x1c0; // rwx------
    private const uint Unchanged = uint.MaxValue;

    // Limit retries: when we are not root, another process running as the same user could keep adding files indefinitely.
    private const int MaxRetries = 1000;

    private int _retries;
    private int _moved;

    /// <summary>Deletes the file or directory.</summary>
    /// <returns>True if it was deleted; false if it did not exist.</returns>
    public bool Run()
    {
        while (true)
        {
            int errno = Unlink(parent, name);
            if (errno is 0 or Linux.ENOENT)
            {
                return errno == 0;
            }

            if (errno == Linux.EISDIR && RemoveDirectory(parent, name))
            {
                return true;
            }

            using SafeFileHandle? top = errno == Linux.EISDIR ? OpenAndTakeOwnership(parent, name) : throw Failure(errno);
            if (top is not null)
            {
                ulong mount = FileStatus.Get(top).MountId;
                DeleteContent(top, entry => DeleteSubdirectory(top, entry, mount));
                if (RemoveDirectory(parent, name))
                {
                    return true;
                }
            }

            CheckRetries(++_retries);
        }
    }

    private void DeleteSubdirectory(SafeFileHandle top, byte[] entry, ulong mount)
    {
        using SafeFileHandle? directory = RemoveDirectory(top, entry) ? null : OpenAndTakeOwnership(top, entry);
        if (directory is null)
        {
            return;
        }

        if (FileStatus.Get(directory).MountId != mount)
        {
            throw new IOException($"cannot delete {path}: '{DecodeName(entry)}' in it is a mount point. Unmount it first.");
        }

        DeleteContent(directory, inner => MoveUp(directory, inner, top));
        _ = RemoveDirectory(top, entry);
    }

    // Deletes each file and calls onDirectory for each subdirectory, until the directory is empty.
    private void DeleteContent(SafeFileHandle directory, Action<byte[]> onDirectory)
    {
        byte[] buffer = new byte[BufferBytes];
        int retries = 0;
        for (bool some = true; some; )
        {
            some = false;
            int moved = _moved;
            _ = LibC.lseek(directory, 0, 0);
            while (ReadEntries(directory, buffer) is > 0 and int length)
            {
                for (int offset = 0; offset < length; )
                {
                    // struct linux_dirent64: inode (8 bytes), offset (8), length of this entry (2), type (1), name.
                    const int lengthOffset = 16,
                        nameOffset = 19;
                    int size = BinaryPrimitives.ReadUInt16LittleEndian(buffer.AsSpan(offset + lengthOffset));
                    ReadOnlySpan<byte> text = buffer.AsSpan(offset + nameOffset, size - nameOffset);
                    byte[] entry = text[..(text.IndexOf((byte)0) + 1)].ToArray();
                    offset += size;
                    if (entry.AsSpan().SequenceEqual(".\0"u8) || entry.AsSpan().SequenceEqual("..\0"u8))
                    {
                        continue;
                    }

                    some = true;
                    int errno = Unlink(directory, entry);
                    if (errno == Linux.EISDIR)
                    {
                        onDirectory(entry);
                    }
                    else if (errno is not (0 or Linux.ENOENT))
                    {
                        throw Failure(errno);
                    }
                }
            }

            // Moving directories up requires extra passes, which do not count as retries.
            CheckRetries(_moved == moved ? ++retries : retries);
        }
    }

    private void MoveUp(SafeFileHandle directory, byte[] entry, SafeFileHandle top)
    {
        // A directory can be moved only by a user who can write to it.
        using SafeFileHandle? own = RemoveDirectory(directory, entry) ? null : OpenAndTakeOwnership(directory, entry);
        while (own is not null)
        {
            byte[] target = LibC.ToCString($".deleted-{_moved++}");
            if (LibC.renameat2(directory, in entry[0], top, in target[0], 0) == 0)
            {
                return;
            }

            int errno = Marshal.GetLastPInvokeError();
            if (errno == Linux.ENOENT)
            {
                return;
            }

            if (errno is not (Linux.EEXIST or Linux.ENOTEMPTY or Linux.ENOTDIR))
            {
                throw Failure(errno);
            }
        }
    }

    // Returns null if the entry is no longer a directory.
    private SafeFileHandle? OpenAndTakeOwnership(SafeHandle directory, byte[] entry)
    {
        int flags = ArchitectureConstants.Current.O_DIRECTORY | ArchitectureConstants.Current.O_NOFOLLOW;
        SafeFileHandle handle = LibC.TryOpen(directory, entry, Linux.O_RDONLY | flags);
        if (handle.IsInvalid && Marshal.GetLastPInvokeError() == Linux.EACCES)
        {
            // We own the directory but cannot read it. Change its mode through /proc, which refers to the opened directory even if the
            // entry is replaced.
            using SafeFileHandle closed = LibC.TryOpen(directory, entry, Linux.O_PATH | flags);
            if (!closed.IsInvalid && OperatingSystem.IsLinux())
            {
                File.SetUnixFileMode($"/proc/self/fd/{closed.DangerousGetHandle()}", (UnixFileMode)OwnerOnly);
                handle = LibC.TryOpen(directory, entry, Linux.O_RDONLY | flags);
            }
        }

        if (handle.IsInvalid)
        {
            int errno = Marshal.GetLastPInvokeError();
            return errno is Linux.ENOENT or Linux.ENOTDIR or Linux.ELOOP ? null : throw Failure(errno);
        }

        // Take ownership first, or the previous owner could revert the permissions.
        if ((LibC.IsRoot && LibC.fchown(handle, 0, Unchanged) != 0) || LibC.fchmod(handle, OwnerOnly) != 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            handle.Dispose();
            throw Failure(errno);
        }

        return handle;
    }

    // Call this before OpenAndTakeOwnership: rmdir detects a mount point without modifying it, even on kernels that report no mount IDs.
    private bool RemoveDirectory(SafeHandle directory, byte[] entry)
    {
        if (LibC.unlinkat(directory, in entry[0], Linux.AT_REMOVEDIR) == 0)
        {
            return true;
        }

        int errno = Marshal.GetLastPInvokeError();
        if (errno == Linux.EBUSY)
        {
            throw new IOException($"cannot delete {path}: '{DecodeName(entry)}' is a mount point. Unmount it first.");
        }

        if (errno is Linux.ENOENT or Linux.ENOTEMPTY or Linux.ENOTDIR)
        {
            return false;
        }

        throw Failure(errno);
    }

    private int ReadEntries(SafeFileHandle directory, byte[] buffer)
    {
        fixed (byte* memory = buffer)
        {
            nint length = LibC.syscall(ArchitectureConstants.Current.SYS_getdents64, directory, (nint)memory, buffer.Length, 0);
            int errno = length < 0 ? Marshal.GetLastPInvokeError() : 0;

            // ENOENT means that another thread or process deleted the directory concurrently.
            return errno is 0 or Linux.ENOENT ? (int)Math.Max(length, 0) : throw Failure(errno);
        }
    }

    private void CheckRetries(int retries)
    {
        if (retries > MaxRetries)
        {
            throw new IOException($"cannot delete {path}: another process is still creating files in it");
        }
    }

    private static int Unlink(SafeHandle directory, byte[] entry) =>
        LibC.unlinkat(directory, in entry[0], 0) == 0 ? 0 : Marshal.GetLastPInvokeError();

    private static string DecodeName(byte[] entry) => Encoding.UTF8.GetString(entry.AsSpan(0, entry.Length - 1));

    private IOException Failure(int errno) => LibC.Failure($"cannot delete {path}", errno);
}
