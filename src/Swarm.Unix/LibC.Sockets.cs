// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CS1591, CA1401, CA1707 // These names come from libc; see its man pages.
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>Socket functions that .NET does not expose.</summary>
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
    public const int SHUT_RDWR = 2;
    private const int SOL_SOCKET = 1;
    private const int SCM_RIGHTS = 1;

    // fcntl.h
    public const int F_SETFD = 2;
    public const int FD_CLOEXEC = 1;
    public const int F_SETPIPE_SZ = 1031;
    public const int F_GETPIPE_SZ = 1032;
    public const uint SPLICE_F_NONBLOCK = 2;

    /// <summary>Creates a close-on-exec socket. Returns an invalid handle on failure.</summary>
    public static SafeFileHandle TryCreateSocket(int family, int type, int protocol) =>
        new(socket(family, type | SOCK_CLOEXEC, protocol), ownsHandle: true);

    /// <summary>Binds a netlink socket to a port that the kernel chooses. Returns -1 on failure.</summary>
    public static int BindNetlink(SafeHandle socket) => bind(socket, new NetlinkAddress(0, 0), 12);

    /// <summary>Sends a message and a file descriptor over a connected Unix socket.</summary>
    /// <exception cref="IOException">The message could not be sent.</exception>
    public static unsafe void SendDescriptor(SafeHandle socket, ReadOnlySpan<byte> text, int descriptor)
    {
        fixed (byte* start = text)
        {
            // struct iovec and struct msghdr can be built as nint arrays because every field is padded to pointer size.
            var rights = new DescriptorMessage(descriptor);
            nint* vector = stackalloc nint[] { (nint)start, text.Length };
            nint* message = stackalloc nint[] { 0, 0, (nint)vector, 1, (nint)(&rights), sizeof(DescriptorMessage), 0 };
            if (sendmsg(socket, message, 0) < 0)
            {
                throw Failure("cannot send a file descriptor");
            }
        }
    }

    [LibraryImport("libc", SetLastError = true)]
    private static unsafe partial nint sendmsg(SafeHandle socket, nint* message, int flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int shutdown(SafeHandle socket, int how);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fcntl(SafeHandle file, int command, int argument);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int socket(int family, int type, int protocol);

    [LibraryImport("libc", SetLastError = true)]
    private static partial int bind(SafeHandle socket, in NetlinkAddress address, int length);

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
    private readonly struct NetlinkAddress(uint port, uint groups)
    {
        private readonly ushort _family = AF_NETLINK;
        private readonly ushort _padding;
        private readonly uint _port = port;
        private readonly uint _groups = groups;
    }

    /// <summary><c>struct cmsghdr</c> with one file descriptor.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private readonly struct DescriptorMessage(int descriptor)
    {
        private readonly nint _length = nint.Size + (3 * sizeof(int));
        private readonly int _level = SOL_SOCKET;
        private readonly int _type = SCM_RIGHTS;
        private readonly int _descriptor = descriptor;
    }
}
