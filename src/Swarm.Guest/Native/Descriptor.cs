// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>A file descriptor that never blocks. A call that would block makes the event loop wait for it instead.</summary>
internal sealed unsafe class Descriptor : IDisposable
{
    public const int WouldBlock = -1;

    private const short In = 1;
    private const short Out = 4;

    private bool _isWatched;

    public Descriptor(int fd)
    {
        Fd = fd;
        Highest = Math.Max(Highest, fd);
    }

    public static int Highest { get; private set; }

    public int Fd { get; private set; }

    /// <summary>Gets or sets the poll events that a call is known to wait for.</summary>
    public short Blocked { get; set; }

    /// <summary>Gets the error number of the last failed call, or 0.</summary>
    public int Error { get; private set; }

    /// <summary>Opens a file, or returns null and leaves the reason in <see cref="Errno"/>.</summary>
    public static Descriptor? Open(int directory, byte[] name, int flags, int mode = 0) =>
        openat(directory, name, flags | O_CLOEXEC | O_NONBLOCK | O_NOCTTY, mode) is >= 0 and int fd ? new Descriptor(fd) : null;

    /// <summary>Creates a pipe. Both ends block until <see cref="NonBlocking"/> is called.</summary>
    public static (Descriptor Read, Descriptor Write) Pipe()
    {
        int* fds = stackalloc int[2];
        Check(pipe2(fds, O_CLOEXEC), "create a pipe");
        return (new Descriptor(fds[0]), new Descriptor(fds[1]));
    }

    /// <summary>Reads the start of a regular file. Returns an empty string if there is none.</summary>
    public static string ReadText(string path, int maxBytes = 4096)
    {
        using Descriptor? file = Open(AT_FDCWD, ToNative(path), 0);
        if (file is null || FileStatus.Of(file.Fd) is not { Kind: EntryKind.File } status)
        {
            return "";
        }

        // The kernel's own files have no length.
        byte[] buffer = new byte[status.Length > 0 ? Math.Min(status.Length, maxBytes) : maxBytes];
        int length = 0;
        while (length < buffer.Length && file.Read(buffer.AsSpan(length)) is > 0 and int count)
        {
            length += count;
        }

        return System.Text.Encoding.UTF8.GetString(buffer, 0, length);
    }

    public Descriptor NonBlocking()
    {
        const int setFlags = 4;
        _ = fcntl(Fd, setFlags, O_NONBLOCK);
        return this;
    }

    /// <summary>Makes this number refer to another descriptor's file.</summary>
    public void Replace(Descriptor other)
    {
        _ = dup2(other.Fd, Fd);
        Blocked = 0;
    }

    /// <summary>Returns the byte count, 0 at the end or after an error, or <see cref="WouldBlock"/>.</summary>
    public int Read(Span<byte> buffer)
    {
        fixed (byte* bytes = buffer)
        {
            return IsBlocked(In) ? WouldBlock : Complete(read(Fd, bytes, buffer.Length), In);
        }
    }

    /// <summary>Returns the byte count, 0 after an error, or <see cref="WouldBlock"/>.</summary>
    public int Write(ReadOnlySpan<byte> data)
    {
        fixed (byte* bytes = data)
        {
            return IsBlocked(Out) ? WouldBlock : Complete(write(Fd, bytes, data.Length), Out);
        }
    }

    /// <summary>Returns a listening socket's next connection, or null if there is none yet.</summary>
    public Descriptor? Accept()
    {
        if (IsBlocked(In))
        {
            return null;
        }

        int fd = accept4(Fd, null, null, O_NONBLOCK | O_CLOEXEC);
        return Complete(fd, In) == WouldBlock ? null : new Descriptor(Check(fd, "accept a connection"));
    }

    /// <summary>Returns whether the event loop has found the descriptor readable since the last call, and keeps watching it.</summary>
    public bool IsReadable()
    {
        bool isReadable = _isWatched && (Blocked & In) == 0;
        _isWatched = true;
        Blocked |= In;
        EventLoop.WaitFor(this, In);
        return isReadable;
    }

    /// <summary>Returns whether a socket that is connecting has succeeded or failed.</summary>
    public bool IsWritable() => !IsBlocked(Out);

    public void WaitUntilWritable() => Blocked |= Out;

    public void Dispose()
    {
        if (Fd >= 0)
        {
            _ = close(Fd);
            Fd = -1;
            Blocked = 0;
        }
    }

    private bool IsBlocked(short direction)
    {
        bool isBlocked = (Blocked & direction) != 0;
        if (isBlocked)
        {
            EventLoop.WaitFor(this, direction);
        }

        return isBlocked;
    }

    private int Complete(nint result, short direction)
    {
        if (result < 0 && Errno is EAGAIN or EINTR)
        {
            Blocked |= direction;
            EventLoop.WaitFor(this, direction);
            return WouldBlock;
        }

        Error = result < 0 ? Errno : Error;
        EventLoop.OnProgress();
        return (int)Math.Max(result, 0);
    }
}
