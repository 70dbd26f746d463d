// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CS1591 // These names come from libc; see its man pages.
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>
/// C library functions that .NET does not expose, compatible with glibc and musl. On failure, most return -1 and set errno (see
/// <see cref="Marshal.GetLastPInvokeError"/>). This file contains helpers and file system functions.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static unsafe partial class LibC
{
    /// <summary>The file mode for owner-only read and write access (rw-------).</summary>
    public const uint OwnerOnly = 0x180; // 0600

    /// <summary>Represents the working directory in functions that take a directory handle. It is ignored for absolute paths.</summary>
    public static readonly SafeFileHandle CurrentDirectory = new(Linux.AT_FDCWD, ownsHandle: false);

    // Never bind to the macOS libc, which has the same function names but different constants and struct layouts.
    static LibC()
    {
        if (!OperatingSystem.IsLinux())
        {
            NativeLibrary.SetDllImportResolver(typeof(LibC).Assembly, static (name, _, _) => RejectLinuxLibrary(name));
        }
    }

    public static bool IsRoot => geteuid() == 0;

    /// <summary>Converts a path or a name to a C string.</summary>
    /// <exception cref="ArgumentException">The string contains a NUL character.</exception>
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

    /// <summary>Opens a file with close-on-exec set. Returns an invalid handle on failure.</summary>
    public static SafeFileHandle TryOpen(string path, int flags, uint mode = 0) => TryOpen(CurrentDirectory, ToCString(path), flags, mode);

    /// <summary>Opens a file relative to a directory, with close-on-exec set. Returns an invalid handle on failure.</summary>
    public static SafeFileHandle TryOpen(SafeHandle directory, ReadOnlySpan<byte> name, int flags, uint mode = 0)
    {
        int descriptor;
        do
        {
            descriptor = openat(directory, in MemoryMarshal.GetReference(name), flags | Linux.O_CLOEXEC, mode);
        } while (descriptor < 0 && Marshal.GetLastPInvokeError() == Linux.EINTR);
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    /// <summary>Opens a file, failing if the last path component is a symbolic link.</summary>
    /// <exception cref="IOException">The file cannot be opened.</exception>
    public static SafeFileHandle Open(string path, int flags, uint mode = 0)
    {
        SafeFileHandle file = TryOpen(path, flags | ArchitectureConstants.Current.O_NOFOLLOW, mode);
        return file.IsInvalid ? throw Failure($"cannot open {path}") : file;
    }

    /// <summary>
    /// Reads up to <paramref name="maxBytes"/> bytes from the start of a file controlled by another user, without blocking or following a
    /// symbolic link.
    /// </summary>
    public static byte[] ReadStart(string path, int maxBytes)
    {
        using SafeFileHandle file = Open(path, Linux.O_RDONLY | Linux.O_NONBLOCK);
        byte[] buffer = new byte[maxBytes];
        return buffer[..Read(file, buffer)];
    }

    /// <summary>Performs a single read from a pipe or file.</summary>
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

    /// <summary>Flushes a directory to disk, for example to make a rename durable. Retries on EINTR.</summary>
    public static int SyncDirectory(SafeHandle directory) => Retry(static handle => fsync(handle), directory);

    /// <summary>Flushes a file's data to disk, along with the metadata needed to read it back.</summary>
    public static int SyncData(SafeHandle file) => Retry(static handle => fdatasync(handle), file);

    /// <summary>Gets the file system type for a path, or 0 if it is unknown.</summary>
    public static long FileSystemType(string path)
    {
        byte* buffer = stackalloc byte[512];
        return statfs(path, buffer) == 0 ? *(long*)buffer : 0;
    }

    /// <summary>Creates an exception for the last system call error.</summary>
    public static IOException Failure(string what) => Failure(what, Marshal.GetLastPInvokeError());

    /// <summary>Creates an exception for the specified errno value.</summary>
    public static IOException Failure(string what, int errno) => new($"{what}: {Marshal.GetPInvokeErrorMessage(errno)}", errno);

    internal static nint RejectLinuxLibrary(string name) =>
        name == "libc"
            ? throw new PlatformNotSupportedException("This Swarm feature requires Linux. Run it in a Linux container or virtual machine.")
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

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int mkfifo(string path, uint mode);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint splice(SafeHandle from, nint fromOffset, SafeHandle to, ref long toOffset, nuint length, uint flags);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int mount(string source, string target, string? type, ulong flags, nint data);

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int umount2(string target, int flags);
}
