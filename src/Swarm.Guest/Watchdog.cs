// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Runs as process 1, starts the rest of the guest as its child, and ends the container when that child stops responding.</summary>
/// <remarks>
/// A program can block any process that shares a pipe with it, uninterruptibly, by sleeping in <c>splice</c> while it holds the pipe's lock.
/// The kernel kills a container's processes only after process 1 has exited, so process 1 must share nothing with them.
/// </remarks>
internal static unsafe class Watchdog
{
    public const string ChildArgument = "work";

    // The child's end of a socket pair. It sends a zero as a heartbeat, and finally the container's exit code.
    private const int ChildSocket = 3;

    // Counting intervals, instead of reading a clock, forgives a paused container or machine.
    private const int MaxSilentIntervals = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private static Descriptor? _socket;
    private static TimeSpan _nextHeartbeat;

    /// <summary>Returns the container's exit code.</summary>
    public static int Run()
    {
        const int unix = 1;
        const int stream = 1;
        int* sockets = stackalloc int[2];
        nint[] arguments = [Marshal.StringToCoTaskMemUTF8(GuestProtocol.Executable), Marshal.StringToCoTaskMemUTF8(ChildArgument), 0];
        Check(socketpair(unix, stream, 0, sockets), "create a socket pair");
        if (Check(fork(), "start the guest") == 0)
        {
            _ = close(sockets[0]);
            _ = dup2(sockets[1], ChildSocket);
            _ = close(sockets[1] == ChildSocket ? -1 : sockets[1]);
            _ = execv(arguments[0], arguments);
            _exit(127);
        }

        Array.ForEach([0, 1, 2, sockets[1]], static fd => _ = close(fd));
        Account.Isolate(borrowedCapabilities: 0, isSealed: true);
        return Watch(sockets[0]);
    }

    /// <summary>Called by the child before it starts any program.</summary>
    public static void Connect()
    {
        _socket = new Descriptor(ChildSocket).NonBlocking();
        Check(prctl(PR_SET_CHILD_SUBREAPER, 1), "adopt orphaned processes");
    }

    public static void SendHeartbeat()
    {
        if (_socket is not null && EventLoop.IsDue(_nextHeartbeat))
        {
            _nextHeartbeat = EventLoop.Now + Interval;
            _ = _socket.Write([0]);
        }
    }

    public static void SendExitCode(int code) => _ = _socket!.Write([(byte)code]);

    private static int Watch(int socket)
    {
        const short readable = 1;
        var entry = new PollEntry(socket, readable, 0);
        for (int silences = 0; silences < MaxSilentIntervals; )
        {
            if (poll(&entry, 1, (int)Interval.TotalMilliseconds) <= 0)
            {
                silences++;
                continue;
            }

            byte message = 0;
            if (read(socket, &message, 1) <= 0)
            {
                return GuestProtocol.ExitedAfterKill;
            }

            if (message != 0)
            {
                return message;
            }

            silences = 0;
        }

        return GuestProtocol.ExitedAfterSilence;
    }
}
