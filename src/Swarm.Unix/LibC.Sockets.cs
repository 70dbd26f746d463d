// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CS1591, CA1401, CA1707 // These are the names of the C library. Its manual pages describe them.
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>The functions for sockets of families that .NET does not know.</summary>
public static partial class LibC
{
    // sys/socket.h, sys/mount.h
    public const int AF_INET = 2;
    public const int AF_NETLINK = 16;
    public const int SOCK_DGRAM = 2;
    public const int SOCK_RAW = 3;
    internal const int SOCK_CLOEXEC = 0x80000;
    public const int MSG_TRUNC = 0x20;
    public const int MNT_DETACH = 2;

    /// <summary>Creates a socket. Child processes do not inherit it. The handle is invalid after an error.</summary>
    public static SafeFileHandle TryCreateSocket(int family, int type, int protocol) =>
        new(socket(family, type | SOCK_CLOEXEC, protocol), ownsHandle: true);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int bind(SafeHandle socket, in NetlinkAddress address, int length);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int setsockopt(SafeHandle socket, int level, int option, in int value, int length);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int getsockopt(SafeHandle socket, int level, int option, ref byte value, ref int length);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint send(SafeHandle socket, in byte buffer, nint length, int flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial nint recv(SafeHandle socket, ref byte buffer, nint length, int flags);

    /// <summary><c>struct sockaddr_nl</c>.</summary>
    [StructLayout(LayoutKind.Sequential)]
    public readonly struct NetlinkAddress(uint port, uint groups)
    {
        private readonly ushort _family = AF_NETLINK;
        private readonly ushort _padding;
        private readonly uint _port = port;
        private readonly uint _groups = groups;
    }
}
