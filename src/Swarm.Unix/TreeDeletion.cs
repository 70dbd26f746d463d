// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix.Internal;

namespace Swarm.Unix;

/// <summary>Deletes a file, or a directory with its content, while other users may change the content.</summary>
/// <remarks>
/// <para>Each directory is opened without following links. If this program is root, it becomes the owner of the directory before it reads
/// the names. So no other user can add or replace names after that.</para>
/// <para>Directories in a subdirectory are first moved up to the top directory. So a tree of any depth needs only three descriptors and no
/// recursion. Names are bytes, because they can contain invalid UTF-8.</para>
/// </remarks>
[SupportedOSPlatform("linux")]
internal sealed unsafe class TreeDeletion(SafeHandle parent, byte[] name, string path)
{
    private const int BufferBytes = 8 * 1024;
    private const uint OwnerOnly = 0x1c0; // rwx------
    private const uint Unchanged = uint.MaxValue;

    // Without root privileges, another process of the same user could add files forever.
    private const int MaxRetries = 1000;

    private int _retries;
    private int _moved;

    /// <summary>Deletes the file or directory.</summary>
    /// <returns>False if it does not exist.</returns>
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

            using SafeFileHandle? top = errno == Linux.EISDIR ? OpenAndOwn(parent, name) : throw Failure(errno);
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
        using SafeFileHandle? directory = RemoveDirectory(top, entry) ? null : OpenAndOwn(top, entry);
        if (directory is null)
        {
            return;
        }

        if (FileStatus.Get(directory).MountId != mount)
        {
            throw new IOException($"cannot delete {path}: '{TextOf(entry)}' in it is a mount point. Unmount it first.");
        }

        DeleteContent(directory, inner => MoveUp(directory, inner, top));
        _ = RemoveDirectory(top, entry);
    }

    // Deletes all files, and calls the action for each directory. Repeats this until the directory is empty.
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

            // Directories that were moved up need more passes.
            CheckRetries(_moved == moved ? ++retries : retries);
        }
    }

    private void MoveUp(SafeFileHandle directory, byte[] entry, SafeFileHandle top)
    {
        // A directory can be moved only by a user who can write to it.
        using SafeFileHandle? own = RemoveDirectory(directory, entry) ? null : OpenAndOwn(directory, entry);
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

    // Returns null if the name is no longer a directory.
    private SafeFileHandle? OpenAndOwn(SafeHandle directory, byte[] entry)
    {
        int flags = ArchitectureConstants.Current.O_DIRECTORY | ArchitectureConstants.Current.O_NOFOLLOW;
        SafeFileHandle handle = LibC.TryOpen(directory, entry, Linux.O_RDONLY | flags);
        if (handle.IsInvalid && Marshal.GetLastPInvokeError() == Linux.EACCES)
        {
            // This user is the owner, but has no permission to read. The path in /proc leads to the opened directory, not to its name.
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

        // The order is important: the former owner could change the permissions back.
        if ((LibC.IsRoot && LibC.fchown(handle, 0, Unchanged) != 0) || LibC.fchmod(handle, OwnerOnly) != 0)
        {
            int errno = Marshal.GetLastPInvokeError();
            handle.Dispose();
            throw Failure(errno);
        }

        return handle;
    }

    // Call this before OpenAndOwn: rmdir detects a mount point without modifying it, even on kernels that report no mount IDs.
    private bool RemoveDirectory(SafeHandle directory, byte[] entry)
    {
        if (LibC.unlinkat(directory, in entry[0], Linux.AT_REMOVEDIR) == 0)
        {
            return true;
        }

        int errno = Marshal.GetLastPInvokeError();
        if (errno == Linux.EBUSY)
        {
            throw new IOException($"cannot delete {path}: '{TextOf(entry)}' is a mount point. Unmount it first.");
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

            // Another thread or program can delete the same directory at the same time.
            return errno is 0 or Linux.ENOENT ? (int)Math.Max(length, 0) : throw Failure(errno);
        }
    }

    private void CheckRetries(int retries)
    {
        if (retries > MaxRetries)
        {
            throw new IOException($"cannot delete {path}: another process still creates files in it");
        }
    }

    private static int Unlink(SafeHandle directory, byte[] entry) =>
        LibC.unlinkat(directory, in entry[0], 0) == 0 ? 0 : Marshal.GetLastPInvokeError();

    private static string TextOf(byte[] entry) => Encoding.UTF8.GetString(entry.AsSpan(0, entry.Length - 1));

    private IOException Failure(int errno) => LibC.Failure($"cannot delete {path}", errno);
}
