// SPDX-License-Identifier: Apache-2.0
#pragma warning disable CS1591, CA1401, CA1707 // These names come from libc; see its man pages.
using System.ComponentModel;

namespace Swarm.Unix.Internal;

/// <summary>
/// Linux kernel constants shared by x64 and arm64. See <see cref="ArchitectureConstants"/> for those that differ. Names match the kernel
/// headers, and a test verifies the values against them.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class Linux
{
    // errno.h
    public const int EPERM = 1;
    public const int ENOENT = 2;
    public const int ESRCH = 3;
    public const int EINTR = 4;
    public const int EAGAIN = 11;
    public const int EACCES = 13;
    public const int EBUSY = 16;
    public const int EEXIST = 17;
    internal const int ENOTDIR = 20;
    internal const int EISDIR = 21;
    public const int EINVAL = 22;
    public const int ENOSPC = 28;
    internal const int ENOTEMPTY = 39;
    internal const int ELOOP = 40;
    public const int EBADMSG = 74;
    public const int EMSGSIZE = 90;
    public const int EOPNOTSUPP = 95;
    public const int EDQUOT = 122;

    // fcntl.h
    public const int O_RDONLY = 0;
    public const int O_WRONLY = 1;
    public const int O_RDWR = 2;
    public const int O_CREAT = 0x40;
    public const int O_EXCL = 0x80;
    internal const int O_NOCTTY = 0x100;
    public const int O_APPEND = 0x400;
    public const int O_NONBLOCK = 0x800;
    public const int O_CLOEXEC = 0x80000;
    public const int O_PATH = 0x200000;
    internal const int AT_FDCWD = -100;
    internal const int AT_SYMLINK_NOFOLLOW = 0x100;
    internal const int AT_REMOVEDIR = 0x200;
    internal const int AT_EMPTY_PATH = 0x1000;
    public const int LOCK_EX = 2;
    public const int LOCK_NB = 4;
    public const int LOCK_UN = 8;
    public const int FALLOC_FL_KEEP_SIZE = 1;
    public const int FALLOC_FL_PUNCH_HOLE = 2;
    internal const int RENAME_EXCHANGE = 2;

    // stat.h
    internal const uint STATX_TYPE = 0x1;
    internal const uint STATX_MODE = 0x2;
    internal const uint STATX_UID = 0x8;
    internal const uint STATX_GID = 0x10;
    internal const uint STATX_INO = 0x100;
    internal const uint STATX_MNT_ID = 0x1000;
    internal const int S_IFMT = 0xf000;
    internal const int S_IFSOCK = 0xc000;
    internal const int S_IFLNK = 0xa000;
    internal const int S_IFREG = 0x8000;
    internal const int S_IFDIR = 0x4000;
    internal const int S_IFIFO = 0x1000;

    // magic.h
    public const long TMPFS_MAGIC = 0x01021994;
    public const long CGROUP2_SUPER_MAGIC = 0x63677270;

    // sched.h, wait.h, poll.h, prctl.h, close_range.h
    public const int CLONE_NEWNS = 0x20000;
    public const int CLONE_NEWNET = 0x40000000;
    public const int WNOHANG = 1;
    public const short POLLIN = 1;
    public const short POLLOUT = 4;
    public const int PR_SET_DUMPABLE = 4;
    internal const int CLOSE_RANGE_CLOEXEC = 4;

    // ioctls.h
    internal const int TIOCSWINSZ = 0x5414;

    // mount.h
    public const ulong MS_BIND = 0x1000;
    public const ulong MS_REC = 0x4000;
    public const ulong MS_SLAVE = 0x80000;
    public const ulong MS_SHARED = 0x100000;

    // socket.h
    public const int SOL_SOCKET = 1;
    public const int SO_SNDBUFFORCE = 32;
    public const int SO_RCVBUFFORCE = 33;

    // unistd.h. System calls added since Linux 5.1 have the same number across architectures.
    public const int SYS_pidfd_send_signal = 424;
    public const int SYS_pidfd_open = 434;
    public const int SYS_close_range = 436;
}
