// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>The functions for terminals, and for reads and writes that can fail in normal operation.</summary>
public static unsafe partial class LibC
{
    private const int MaxTerminalName = 256;

    /// <summary>
    /// Creates a terminal. The handle is for the program that shows the terminal. It does not block, and child processes do not inherit it.
    /// </summary>
    /// <returns>The handle, and the path that the programs in the terminal open.</returns>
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

    /// <summary>Sets the size of a terminal. Programs in the terminal receive SIGWINCH.</summary>
    /// <returns>False if the terminal is closed.</returns>
    public static bool SetTerminalSize(SafeHandle terminal, ushort rows, ushort columns)
    {
        var size = new WindowSize { Rows = rows, Columns = columns };
        return ioctl(terminal, Linux.TIOCSWINSZ, &size) == 0;
    }

    /// <summary>Reads once. Returns -1 after an error.</summary>
    public static int TryRead(SafeHandle file, Span<byte> buffer)
    {
        fixed (byte* memory = buffer)
        {
            return (int)read(file, memory, (nuint)buffer.Length);
        }
    }

    /// <summary>Writes once. Returns the number of written bytes, or -1 after an error.</summary>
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
