// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CS1591 // These are the names of the C library. Its manual pages describe them.
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>
/// Functions of the C library that .NET does not provide. Works with glibc and musl. Most functions return -1 after an error and set the
/// last error (<see cref="Marshal.GetLastPInvokeError"/>). This file contains helper methods and the functions for files.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static unsafe partial class LibC
{
    /// <summary>The permissions rw------- for a new file.</summary>
    public const uint OwnerOnly = 0x180; // 0600

    /// <summary>Stands for the current directory in functions that need a directory. They ignore it if the path is absolute.</summary>
    public static readonly SafeFileHandle CurrentDirectory = new(Linux.AT_FDCWD, ownsHandle: false);

    // The C library of macOS has functions with the same names, but with other constants and structures. So it must never be found.
    static LibC()
    {
        if (!OperatingSystem.IsLinux())
        {
            NativeLibrary.SetDllImportResolver(typeof(LibC).Assembly, static (name, _, _) => RejectLinuxLibrary(name));
        }
    }

    public static bool IsRoot => geteuid() == 0;

    /// <summary>Converts a path or a name to a C string.</summary>
    /// <exception cref="ArgumentException">The text contains a NUL character.</exception>
    public static byte[] ToCString(string text)
    {
        if (text.Contains('\0'))
        {
            throw new ArgumentException("A path cannot contain a NUL character.", nameof(text));
        }

        byte[] bytes = new byte[Encoding.UTF8.GetByteCount(text) + 1];
        Encoding.UTF8.GetBytes(text, bytes);
        return bytes;
    }

    /// <summary>Opens a file. Child processes do not inherit the descriptor. The handle is invalid after an error.</summary>
    public static SafeFileHandle TryOpen(string path, int flags, uint mode = 0) => TryOpen(CurrentDirectory, ToCString(path), flags, mode);

    /// <summary>Opens a file in a directory. Child processes do not inherit the descriptor. The handle is invalid after an error.</summary>
    public static SafeFileHandle TryOpen(SafeHandle directory, ReadOnlySpan<byte> name, int flags, uint mode = 0)
    {
        int descriptor;
        do
        {
            descriptor = openat(directory, in MemoryMarshal.GetReference(name), flags | Linux.O_CLOEXEC, mode);
        } while (descriptor < 0 && Marshal.GetLastPInvokeError() == Linux.EINTR);
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    /// <summary>Opens a file. Fails if the last part of the path is a symbolic link.</summary>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    public static SafeFileHandle Open(string path, int flags, uint mode = 0)
    {
        SafeFileHandle file = TryOpen(path, flags | ArchitectureConstants.Current.O_NOFOLLOW, mode);
        return file.IsInvalid ? throw Failure($"cannot open {path}") : file;
    }

    /// <summary>
    /// Reads the start of a file that another user writes. Does not follow a link, does not block, and reads at most
    /// <paramref name="maxBytes"/>.
    /// </summary>
    public static byte[] ReadStart(string path, int maxBytes)
    {
        using SafeFileHandle file = Open(path, Linux.O_RDONLY | Linux.O_NONBLOCK);
        byte[] buffer = new byte[maxBytes];
        return buffer[..Read(file, buffer)];
    }

    /// <summary>Reads once from a pipe or a file.</summary>
    public static int Read(SafeHandle file, Span<byte> buffer)
    {
        fixed (byte* memory = buffer)
        {
            nint count = read(file, memory, (nuint)buffer.Length);
            return count >= 0 ? (int)count : throw Failure("cannot read");
        }
    }

    /// <summary>Writes a few bytes to a pipe.</summary>
    /// <returns>False if the pipe has no reader.</returns>
    public static bool Write(SafeHandle pipe, ReadOnlySpan<byte> bytes)
    {
        fixed (byte* memory = bytes)
        {
            return write(pipe, memory, (nuint)bytes.Length) == bytes.Length;
        }
    }

    /// <summary>
    /// Makes a directory durable, for example after a file in it was renamed. Repeats the call after an interruption.
    /// </summary>
    public static int SyncDirectory(SafeHandle directory) => Retry(static handle => fsync(handle), directory);

    /// <summary>Makes the content of a file durable, and the metadata that is necessary to read it.</summary>
    public static int SyncData(SafeHandle file) => Retry(static handle => fdatasync(handle), file);

    /// <summary>Gets the type of the file system of a path. 0 if unknown.</summary>
    public static long FileSystemType(string path)
    {
        byte* buffer = stackalloc byte[512];
        return statfs(path, buffer) == 0 ? *(long*)buffer : 0;
    }

    /// <summary>Creates an exception with the error text of the last system call.</summary>
    public static IOException Failure(string what) => Failure(what, Marshal.GetLastPInvokeError());

    /// <summary>Creates an exception with the text of an error number.</summary>
    public static IOException Failure(string what, int errno) => new($"{what}: {Marshal.GetPInvokeErrorMessage(errno)}", errno);

    internal static nint RejectLinuxLibrary(string name) =>
        name == "libc"
            ? throw new PlatformNotSupportedException("This function of Swarm needs Linux. Run it in a Linux container or virtual machine.")
            : 0;

    private static int Retry(Func<SafeHandle, int> call, SafeHandle file)
    {
        int result;
        do
        {
            result = call(file);
        } while (result < 0 && Marshal.GetLastPInvokeError() == Linux.EINTR);
        return result;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int openat(SafeHandle directory, in byte path, int flags, uint mode);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int mkdirat(SafeHandle directory, in byte path, uint mode);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int unlinkat(SafeHandle directory, in byte path, int flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int renameat2(SafeHandle from, in byte path, SafeHandle to, in byte newPath, uint flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int statx(SafeHandle directory, in byte path, int flags, uint mask, ref byte buffer);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fchown(SafeHandle file, uint user, uint group);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fchownat(SafeHandle directory, in byte path, uint user, uint group, int flags);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial int fchmod(SafeHandle file, uint mode);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int access(string path, int mode);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int statfs(string path, byte* buffer);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint read(SafeHandle file, byte* buffer, nuint length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial nint write(SafeHandle file, byte* buffer, nuint length);

    [LibraryImport("libc", SetLastError = true)]
    internal static partial long lseek(SafeHandle file, long offset, int origin);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fsync(SafeHandle file);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int fdatasync(SafeHandle file);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fallocate(SafeHandle file, int mode, long offset, long length);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int flock(SafeHandle file, int operation);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int pipe2(int* ends, int flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int mkfifo(string path, uint mode);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint splice(SafeHandle from, nint fromOffset, SafeHandle to, ref long toOffset, nuint length, uint flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    internal static partial int link(string path, string newPath);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int mount(string source, string target, string? type, ulong flags, nint data);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int umount2(string target, int flags);
}
