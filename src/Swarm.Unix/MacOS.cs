// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix;

/// <summary>
/// macOS system calls that .NET does not expose. Constants come from the macOS headers and can differ from their Linux counterparts.
/// </summary>
[SupportedOSPlatform("macos")]
internal static partial class MacOS
{
    private const string Library = "/usr/lib/libSystem.B.dylib";
    private const int ReadOnlyAndCloseOnExec = 0x1000000;
    private const int NoSuchFile = 2;
    private const int Interrupted = 4;
    private const int NotADirectory = 20;

    // Field offsets in the 64-bit inode version of struct stat (144 bytes).
    private const int StatusSize = 256;
    private const int ModeOffset = 4;
    private const int InodeOffset = 8;
    private const int UserOffset = 16;
    private const int GroupOffset = 20;

    // On x64, functions without the $INODE64 suffix use the legacy struct layout.
    private static bool HasSuffix => RuntimeInformation.ProcessArchitecture == Architecture.X64;

    /// <summary>Opens a directory. Returns an invalid handle on failure.</summary>
    public static SafeFileHandle TryOpenDirectory(string path)
    {
        int descriptor;
        do
        {
            descriptor = Open(path, ReadOnlyAndCloseOnExec);
        } while (descriptor < 0 && Marshal.GetLastPInvokeError() == Interrupted);
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    public static FileStatus GetStatus(string path, bool followLink)
    {
        Span<byte> buffer = stackalloc byte[StatusSize];
        int result = (followLink, HasSuffix) switch
        {
            (true, true) => StatX64(path, buffer),
            (true, false) => Stat(path, buffer),
            (false, true) => LinkStatX64(path, buffer),
            (false, false) => LinkStat(path, buffer),
        };
        return Read(result, buffer);
    }

    public static FileStatus GetStatus(SafeHandle file)
    {
        Span<byte> buffer = stackalloc byte[StatusSize];
        return Read(HasSuffix ? FileStatX64(file, buffer) : FileStat(file, buffer), buffer);
    }

    private static FileStatus Read(int result, ReadOnlySpan<byte> buffer)
    {
        if (result != 0)
        {
            return Marshal.GetLastPInvokeError() is NoSuchFile or NotADirectory
                ? default
                : throw new IOException(Marshal.GetLastPInvokeErrorMessage());
        }

        return FileStatus.FromMode(
            BitConverter.ToUInt16(buffer[ModeOffset..]),
            BitConverter.ToUInt64(buffer[InodeOffset..]),
            BitConverter.ToUInt32(buffer[UserOffset..]),
            BitConverter.ToUInt32(buffer[GroupOffset..])
        );
    }

    [LibraryImport(Library, EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport(Library, EntryPoint = "stat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Stat(string path, Span<byte> buffer);

    [LibraryImport(Library, EntryPoint = "stat$INODE64", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int StatX64(string path, Span<byte> buffer);

    [LibraryImport(Library, EntryPoint = "lstat", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int LinkStat(string path, Span<byte> buffer);

    [LibraryImport(Library, EntryPoint = "lstat$INODE64", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int LinkStatX64(string path, Span<byte> buffer);

    [LibraryImport(Library, EntryPoint = "fstat", SetLastError = true)]
    private static partial int FileStat(SafeHandle file, Span<byte> buffer);

    [LibraryImport(Library, EntryPoint = "fstat$INODE64", SetLastError = true)]
    private static partial int FileStatX64(SafeHandle file, Span<byte> buffer);
}
