// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Answers the programs' <c>fallocate</c> calls, which could otherwise take a whole disk between two samples.</summary>
/// <remarks>Refusing them all would be simpler, but only glibc falls back to writing. See seccomp_unotify(2).</remarks>
internal sealed unsafe class AllocationGate(Descriptor listener, DiskGuard guard)
{
    private const uint ReceiveRequest = 0xC0502100;
    private const uint SendResponse = 0xC0182101;
    private const uint CheckRequest = 0x80082102;
    private const uint Continue = 1;

    // The kernel doesn't report when a permitted call has finished, so its bytes count as taken for this long.
    private static readonly TimeSpan GrantDuration = TimeSpan.FromMilliseconds(250);

    private Request? _request;
    private long _granted;
    private TimeSpan _grantedUntil;

    public void Step()
    {
        bool isNew = _request is null;
        _request ??= Receive();
        if (_request is not { } request)
        {
            return;
        }

        guard.Sample(wantsToWrite: isNew);
        _granted = EventLoop.Now < _grantedUntil ? _granted : 0;
        if (guard.IsChecking)
        {
            return;
        }

        bool fits = guard.Disks.TrueForAll(disk => request.Length <= GetRoom(disk) - _granted);
        if (!fits && _granted > 0 && !EventLoop.IsDue(_grantedUntil))
        {
            return;
        }

        // Kernels before 5.5 can't let a call continue.
        if (fits && Send(new Response(request.Id, 0, 0, Continue)))
        {
            _granted += Math.Max(0, request.Length);
            _grantedUntil = EventLoop.Now + GrantDuration;
        }
        else
        {
            int error = ContainerProcesses.FindOwner(request.Thread)?.Run(() => Allocate(request)) ?? ENOSPC;
            _ = Send(new Response(request.Id, 0, -error, 0));
        }

        _request = null;
        EventLoop.OnProgress();
    }

    private static long GetRoom(Disk disk) =>
        disk.HasEvicted || disk.Free < disk.Floor ? 0 : Math.Max(disk.Free - disk.Reserve, disk.Allowance);

    // The file may be on a disk that has room, or in memory. Another thread could swap it once it has been checked, so the guest makes the
    // call itself.
    private int Allocate(Request request)
    {
        using Descriptor? file = Descriptor.Open(AT_FDCWD, ToNative($"/proc/{request.Thread}/fd/{request.Fd}"), O_WRONLY);

        // If a signal has interrupted the call, the number may belong to another file by now.
        if (file is null || !IsWaiting(request.Id) || guard.Disks.Exists(disk => disk.Contains(file) && request.Length > GetRoom(disk)))
        {
            return ENOSPC;
        }

        nint result = syscall(FallocateNumber, file.Fd, request.Mode, (nint)request.Offset, (nint)request.Length, SyscallFilter.Password);
        return result < 0 ? Errno : 0;
    }

    private Request? Receive()
    {
        Request request = default;
        return listener.IsReadable() && ioctl(listener.Fd, unchecked((nint)ReceiveRequest), &request) == 0 ? request : null;
    }

    private bool IsWaiting(long id) => ioctl(listener.Fd, unchecked((nint)CheckRequest), &id) == 0;

    private bool Send(Response response) => ioctl(listener.Fd, unchecked((nint)SendResponse), &response) == 0 || Errno == ENOENT;

    // struct seccomp_notif, with the arguments of fallocate.
    [StructLayout(LayoutKind.Explicit, Size = 80)]
    private readonly record struct Request(
        [field: FieldOffset(0)] long Id,
        [field: FieldOffset(8)] int Thread,
        [field: FieldOffset(32)] int Fd,
        [field: FieldOffset(40)] int Mode,
        [field: FieldOffset(48)] long Offset,
        [field: FieldOffset(56)] long Length
    );

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Response(long Id, long Value, int Error, uint Flags);
}
