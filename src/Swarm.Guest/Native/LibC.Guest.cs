// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Text;

namespace Swarm.Guest;

/// <summary>The Linux calls that the guest needs, for x64 and Arm64. None of them allocates, so a forked child can use them.</summary>
#pragma warning disable CA1707, CA2101, CA5392, IDE1006, SYSLIB1054 // The names are libc's, and the linker binds the calls.
internal static unsafe class LibC
{
    public const int EPERM = 1;
    public const int ENOENT = 2;
    public const int EINTR = 4;
    public const int ENXIO = 6;
    public const int ECHILD = 10;
    public const int EAGAIN = 11;
    public const int ENOMEM = 12;
    public const int EACCES = 13;
    public const int EEXIST = 17;
    public const int ENOTDIR = 20;
    public const int EISDIR = 21;
    public const int EMFILE = 24;
    public const int ETXTBSY = 26;
    public const int ENOSPC = 28;
    public const int EROFS = 30;
    public const int ENOSYS = 38;
    public const int ELOOP = 40;
    public const int EOPNOTSUPP = 95;
    public const int EINPROGRESS = 115;
    public const int EDQUOT = 122;

    public const int O_WRONLY = 1;
    public const int O_RDWR = 2;
    public const int O_CREAT = 0x40;
    public const int O_EXCL = 0x80;
    public const int O_NOCTTY = 0x100;
    public const int O_APPEND = 0x400;
    public const int O_NONBLOCK = 0x800;
    public const int O_NOATIME = 0x40000;
    public const int O_CLOEXEC = 0x80000;
    public const int O_PATH = 0x200000;

    public const int AT_FDCWD = -100;
    public const int AT_SYMLINK_NOFOLLOW = 0x100;
    public const int AT_REMOVEDIR = 0x200;
    public const int AT_EMPTY_PATH = 0x1000;

    public const int SIGHUP = 1;
    public const int SIGKILL = 9;
    public const int SIGPIPE = 13;
    public const int SIGTERM = 15;
    public const int SIGCHLD = 17;
    public const int SIGCONT = 18;
    public const int SIGSTOP = 19;
    public const int SIGXFSZ = 25;
    public const nint SIG_DFL = 0;
    public const nint SIG_IGN = 1;

    public const int PR_SET_DUMPABLE = 4;
    public const int PR_SET_KEEPCAPS = 8;
    public const int PR_CAPBSET_DROP = 24;
    public const int PR_SET_CHILD_SUBREAPER = 36;
    public const int RLIMIT_FSIZE = 1;
    public const int RLIMIT_NOFILE = 7;

    private const string Library = "libc";

    public static int O_DIRECTORY => IsArm64 ? 0x4000 : 0x10000;

    public static int O_NOFOLLOW => IsArm64 ? 0x8000 : 0x20000;

    public static nint FallocateNumber => IsArm64 ? 47 : 285;

    public static bool IsArm64 => RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    public static int Errno => Marshal.GetLastPInvokeError();

    /// <summary>Encodes a string as UTF-8, followed by a null.</summary>
    public static byte[] ToNative(string text) => Encoding.UTF8.GetBytes(text + '\0');

    /// <summary>Throws if a call has failed.</summary>
    /// <param name="action">What the call was for, as in "cannot <c>action</c>".</param>
    public static int Check(long result, string action) => result >= 0 ? (int)result : throw GuestException.FromErrno(action, Errno);

    [DllImport(Library, SetLastError = true)]
    public static extern int openat(int directory, byte[] path, int flags, int mode = 0);

    [DllImport(Library, SetLastError = true)]
    public static extern int close(int fd);

    [DllImport(Library, SetLastError = true)]
    public static extern nint read(int fd, void* buffer, nint count);

    [DllImport(Library, SetLastError = true)]
    public static extern nint write(int fd, void* buffer, nint count);

    [DllImport(Library, SetLastError = true)]
    public static extern int pipe2(int* fds, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int dup2(int from, int to);

    [DllImport(Library, SetLastError = true)]
    public static extern int fcntl(int fd, int command, nint value);

    [DllImport(Library, SetLastError = true)]
    public static extern int ioctl(int fd, nint request, void* value);

    [DllImport(Library, SetLastError = true)]
    public static extern int poll(PollEntry* entries, nint count, int milliseconds);

    [DllImport(Library, SetLastError = true)]
    public static extern byte* mmap(void* address, nint length, int protection, int flags, int fd, long offset);

    [DllImport(Library, SetLastError = true)]
    public static extern int munmap(void* address, nint length);

    [DllImport(Library, SetLastError = true)]
    public static extern int madvise(void* address, nint length, int advice);

    [DllImport(Library, SetLastError = true)]
    public static extern int socket(int domain, int type, int protocol);

    [DllImport(Library, SetLastError = true)]
    public static extern int socketpair(int domain, int type, int protocol, int* fds);

    [DllImport(Library, SetLastError = true)]
    public static extern int connect(int fd, byte[] address, int length);

    [DllImport(Library, SetLastError = true)]
    public static extern int bind(int fd, byte[] address, int length);

    [DllImport(Library, SetLastError = true)]
    public static extern int listen(int fd, int backlog);

    [DllImport(Library, SetLastError = true)]
    public static extern int accept4(int fd, void* address, int* length, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int getsockopt(int fd, int level, int name, int* value, int* length);

    [DllImport(Library, SetLastError = true)]
    public static extern int setsockopt(int fd, int level, int name, int* value, int length);

    [DllImport(Library, SetLastError = true)]
    public static extern int shutdown(int fd, int how);

    [DllImport(Library, SetLastError = true)]
    public static extern int statx(int directory, byte[] path, int flags, int mask, FileStatus* status);

    [DllImport(Library, SetLastError = true)]
    public static extern int fstatfs(int fd, long* status);

    [DllImport(Library, SetLastError = true)]
    public static extern nint getdents64(int fd, byte[] buffer, nint count);

    [DllImport(Library, SetLastError = true)]
    public static extern int mkdirat(int directory, byte[] path, int mode);

    [DllImport(Library, SetLastError = true)]
    public static extern int unlinkat(int directory, byte[] path, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int renameat(int fromDirectory, byte[] from, int toDirectory, byte[] to);

    [DllImport(Library, SetLastError = true)]
    public static extern int symlinkat(byte[] target, int directory, byte[] path);

    [DllImport(Library, SetLastError = true)]
    public static extern nint readlinkat(int directory, byte[] path, byte[] buffer, nint length);

    [DllImport(Library, SetLastError = true)]
    public static extern int fchownat(int directory, byte[] path, uint user, uint group, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int fchmod(int fd, int mode);

    [DllImport(Library, SetLastError = true)]
    public static extern int syncfs(int fd);

    [DllImport(Library, SetLastError = true)]
    public static extern int ftruncate(int fd, long length);

    [DllImport(Library, SetLastError = true)]
    public static extern int futimens(int fd, long* times);

    [DllImport(Library, SetLastError = true)]
    public static extern nint pread(int fd, void* buffer, nint count, long offset);

    [DllImport(Library, SetLastError = true)]
    public static extern nint pwrite(int fd, void* buffer, nint count, long offset);

    [DllImport(Library, SetLastError = true)]
    public static extern long lseek(int fd, long offset, int origin);

    [DllImport(Library, SetLastError = true)]
    public static extern int linkat(int fromDirectory, byte[] from, int toDirectory, byte[] to, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int mknodat(int directory, byte[] path, int mode, long device);

    [DllImport(Library, SetLastError = true)]
    public static extern int fchmodat(int directory, byte[] path, int mode, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int utimensat(int directory, byte[] path, long* times, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern nint flistxattr(int fd, byte[] names, nint length);

    [DllImport(Library, SetLastError = true)]
    public static extern nint llistxattr(byte[] path, byte[] names, nint length);

    [DllImport(Library, SetLastError = true)]
    public static extern nint fgetxattr(int fd, byte[] name, byte[] value, nint length);

    [DllImport(Library, SetLastError = true)]
    public static extern nint lgetxattr(byte[] path, byte[] name, byte[] value, nint length);

    [DllImport(Library, SetLastError = true)]
    public static extern int fsetxattr(int fd, byte[] name, byte[] value, nint length, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int lsetxattr(byte[] path, byte[] name, byte[] value, nint length, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int fremovexattr(int fd, byte[] name);

    [DllImport(Library, SetLastError = true)]
    public static extern int lremovexattr(byte[] path, byte[] name);

    [DllImport(Library, SetLastError = true)]
    public static extern int chdir(byte[] path);

    [DllImport(Library, SetLastError = true)]
    public static extern int fork();

    [DllImport(Library, SetLastError = true)]
    public static extern int execve(nint path, nint[] arguments, nint* environment);

    /// <summary>Gets the null-terminated list of variables that the guest was started with. See environment.c.</summary>
    [DllImport(Library)]
    public static extern nint* get_container_variables();

    [DllImport(Library, SetLastError = true)]
    public static extern void _exit(int code);

    [DllImport(Library, SetLastError = true)]
    public static extern int wait4(int pid, int* status, int options, long* usage);

    [DllImport(Library, SetLastError = true)]
    public static extern int getrusage(int who, long* usage);

    [DllImport(Library, SetLastError = true)]
    public static extern int getpid();

    [DllImport(Library, SetLastError = true)]
    public static extern int kill(int pid, int signal);

    [DllImport(Library, SetLastError = true)]
    public static extern nint signal(int signal, nint handler);

    [DllImport(Library, SetLastError = true)]
    public static extern int setsid();

    [DllImport(Library, SetLastError = true)]
    public static extern int setns(int fd, int type);

    [DllImport(Library, SetLastError = true)]
    public static extern int setpriority(int which, int who, int priority);

    [DllImport(Library, SetLastError = true)]
    public static extern int getrlimit(int resource, ulong[] limits);

    [DllImport(Library, SetLastError = true)]
    public static extern int setrlimit(int resource, ulong[] limits);

    [DllImport(Library, SetLastError = true)]
    public static extern int prctl(int option, nint value, nint third = 0, nint fourth = 0, nint fifth = 0);

    [DllImport(Library, SetLastError = true)]
    public static extern int setresuid(uint real, uint effective, uint saved);

    [DllImport(Library, SetLastError = true)]
    public static extern int setresgid(uint real, uint effective, uint saved);

    [DllImport(Library, SetLastError = true)]
    public static extern int capget(uint* header, uint* sets);

    [DllImport(Library, SetLastError = true)]
    public static extern int capset(uint* header, uint* sets);

    [DllImport(Library, SetLastError = true)]
    public static extern int clock_gettime(int clock, long* time);

    [DllImport(Library, SetLastError = true)]
    public static extern int timerfd_create(int clock, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern int timerfd_settime(int fd, int flags, long* times, long* previous);

    [DllImport(Library, SetLastError = true)]
    public static extern nint getrandom(void* buffer, nint count, int flags);

    [DllImport(Library, SetLastError = true)]
    public static extern nint syscall(nint number, nint first, nint second, nint third, nint fourth = 0, nint fifth = 0);
}

/// <summary>The fields of <c>struct statfs</c>. They are 0 if the call has failed.</summary>
[StructLayout(LayoutKind.Explicit, Size = 128)]
internal readonly record struct FileSystemStatus(
    [field: FieldOffset(0)] long Type,
    [field: FieldOffset(16)] long Blocks,
    [field: FieldOffset(32)] long AvailableBlocks,
    [field: FieldOffset(40)] long Files,
    [field: FieldOffset(48)] long FreeFiles,
    [field: FieldOffset(72)] long BlockBytes,
    [field: FieldOffset(80)] long Flags
)
{
    public bool IsReadOnly => (Flags & 1) != 0;

    public long TotalBytes => Blocks * BlockBytes;

    public static unsafe FileSystemStatus Of(Descriptor file)
    {
        FileSystemStatus status = default;
        return LibC.fstatfs(file.Fd, (long*)&status) == 0 ? status : default;
    }
}

[StructLayout(LayoutKind.Sequential)]
internal record struct PollEntry(int Fd, short Events, short Results);

/// <summary>The fields of <c>struct statx</c>, whose layout is the same on every architecture.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
internal struct FileStatus
{
    [FieldOffset(8)]
    public long Attributes;

    [FieldOffset(16)]
    public uint Links;

    [FieldOffset(20)]
    public uint User;

    [FieldOffset(24)]
    public uint Group;

    [FieldOffset(28)]
    public ushort Mode;

    [FieldOffset(32)]
    public long Inode;

    [FieldOffset(40)]
    public long Length;

    [FieldOffset(48)]
    public long Blocks;

    [FieldOffset(96)]
    public long ChangedSeconds;

    [FieldOffset(104)]
    public uint ChangedNanoseconds;

    [FieldOffset(112)]
    public long ModifiedSeconds;

    [FieldOffset(120)]
    public uint ModifiedNanoseconds;

    [FieldOffset(128)]
    public uint DeviceMajor;

    [FieldOffset(132)]
    public uint DeviceMinor;

    [FieldOffset(136)]
    public long Device;

    public readonly long AllocatedBytes => Blocks * 512;

    // Unlike Linux, gVisor gives a time before 1970 a negative fraction.
    public readonly FileTime ModifiedAt =>
        (int)ModifiedNanoseconds is < 0 and int fraction
            ? new(ModifiedSeconds - 1, fraction + 1_000_000_000)
            : new(ModifiedSeconds, ModifiedNanoseconds);

    public readonly bool IsMountPoint => (Attributes & 0x2000) != 0;

    public readonly bool IsLink => (Mode & 0xF000) == 0xA000;

    public readonly EntryKind Kind =>
        (Mode & 0xF000) switch
        {
            0x8000 => EntryKind.File,
            0x4000 => EntryKind.Directory,
            _ => EntryKind.Other,
        };

    /// <summary>Gets the status of a directory entry without following it, or of the descriptor itself if there is no name.</summary>
    public static unsafe FileStatus? Of(int directory, byte[]? name = null)
    {
        const int basicFields = 0x7FF;
        FileStatus status;
        return LibC.statx(directory, name ?? [0], LibC.AT_SYMLINK_NOFOLLOW | LibC.AT_EMPTY_PATH, basicFields, &status) == 0 ? status : null;
    }
}
