// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>Terminal functions, and non-throwing reads and writes.</summary>
public static unsafe partial class LibC
{
    private const int MaxTerminalName = 256;

    /// <summary>Creates a pseudoterminal with a non-blocking, close-on-exec master handle.</summary>
    /// <returns>The master handle, and the device path that processes open to attach to the terminal.</returns>
    /// <exception cref="IOException">The terminal cannot be created.</exception>
    public static (SafeFileHandle Master, string Path) CreateTerminal()
    {
        var master = new SafeFileHandle(posix_openpt(Linux.O_RDWR | Linux.O_NOCTTY | Linux.O_NONBLOCK | Linux.O_CLOEXEC), ownsHandle: true);
        byte[] name = new byte[MaxTerminalName];
        fixed (byte* buffer = name)
        {
            if (!master.IsInvalid && grantpt(master) == 0 && unlockpt(master) == 0 && ptsname_r(master, buffer, MaxTerminalName) == 0)
            {
                return (master, Encoding.UTF8.GetString(name.AsSpan(0, name.AsSpan().IndexOf((byte)0))));
            }
        }

        IOException failure = Failure("cannot create a terminal");
        master.Dispose();
        throw failure;
    }

    /// <summary>Resizes a terminal, which sends SIGWINCH to its foreground processes.</summary>
    /// <returns>False if the terminal is closed.</returns>
    public static bool SetTerminalSize(SafeHandle terminal, ushort rows, ushort columns)
    {
        var size = new WindowSize { Rows = rows, Columns = columns };
        return ioctl(terminal, Linux.TIOCSWINSZ, &size) == 0;
    }

    /// <summary>Performs a single read. Returns the number of bytes read, or -1 on failure.</summary>
    public static int TryRead(SafeHandle file, Span<byte> buffer)
    {
        fixed (byte* memory = buffer)
        {
            return (int)read(file, memory, (nuint)buffer.Length);
        }
    }

    /// <summary>Performs a single write. Returns the number of bytes written, or -1 on failure.</summary>
    public static int TryWrite(SafeHandle file, ReadOnlySpan<byte> bytes)
    {
        fixed (byte* memory = bytes)
        {
            return (int)write(file, memory, (nuint)bytes.Length);
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int posix_openpt(int flags);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int grantpt(SafeHandle master);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int unlockpt(SafeHandle master);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int ptsname_r(SafeHandle master, byte* name, nuint length);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int ioctl(SafeHandle file, nuint request, WindowSize* size);

    /// <summary><c>struct winsize</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct WindowSize
    {
        public ushort Rows;
        public ushort Columns;
        public ushort WidthPixels;
        public ushort HeightPixels;
    }
}
