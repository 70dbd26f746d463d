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

    // A timer that both processes share. The child keeps pushing it back, so the watchdog wakes up only if the child is late.
    private const int ChildTimer = 4;

    // Counting intervals, instead of reading a clock, forgives a paused container or machine.
    private const int MaxSilentIntervals = 4;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MaxLateness = TimeSpan.FromMilliseconds(250);

    private static Descriptor? _socket;
    private static bool _hasDeadline;
    private static TimeSpan _nextHeartbeat;

    /// <summary>Returns the container's exit code.</summary>
    public static int Run()
    {
        const int unix = 1;
        const int stream = 1;
        const int monotonicClock = 1;
        int* sockets = stackalloc int[2];
        nint[] arguments = [Marshal.StringToCoTaskMemUTF8(GuestProtocol.Executable), Marshal.StringToCoTaskMemUTF8(ChildArgument), 0];
        Check(socketpair(unix, stream, 0, sockets), "create a socket pair");
        int timer = Check(timerfd_create(monotonicClock, O_NONBLOCK), "create a timer");
        int child = Check(fork(), "start the guest");
        if (child == 0)
        {
            // Only the standard streams were open, so these are 3, 4 and 5 or higher, and none is overwritten before it has moved.
            _ = close(sockets[0]);
            _ = dup2(sockets[1], ChildSocket);
            _ = close(sockets[1]);
            _ = dup2(timer, ChildTimer);
            _ = close(timer);
            _ = execve(arguments[0], arguments, get_container_variables());
            _exit(127);
        }

        Array.ForEach([0, 1, 2, sockets[1]], static fd => _ = close(fd));
        Account.Isolate(borrowedCapabilities: 0, isSealed: true);
        return Watch(child, sockets[0], timer);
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

    /// <summary>Has the watchdog pause the programs unless this is called again in time, so a blocked guest can't fill a disk.</summary>
    public static void SetDeadline(TimeSpan? delay)
    {
        if (delay is not null || _hasDeadline)
        {
            _hasDeadline = delay is not null;
            (long seconds, long ticks) = Math.DivRem((delay + MaxLateness)?.Ticks ?? 0, TimeSpan.TicksPerSecond);
            long* times = stackalloc long[] { 0, 0, seconds, ticks * TimeSpan.NanosecondsPerTick };
            _ = timerfd_settime(ChildTimer, 0, times, null);
        }
    }

    /// <summary>Returns whether a deadline was missed since the last call. The caller must then resume the programs.</summary>
    public static bool HasPausedPrograms() => _socket?.Read(stackalloc byte[16]) > 0;

    private static void PausePrograms(int child, int socket, int timer)
    {
        const int noHangOrStopped = 1 | 2;
        long expirations;
        if (read(timer, &expirations, sizeof(long)) <= 0)
        {
            return;
        }

        // Only the signal for all processes can't be outrun by forking. A child that someone else has stopped stays that way.
        bool wasRunning = wait4(child, null, noHangOrStopped, null) == 0;
        _ = kill(-1, SIGSTOP);
        if (wasRunning)
        {
            _ = kill(child, SIGCONT);
        }

        _ = write(socket, &expirations, 1);
    }

    private static int Watch(int child, int socket, int timer)
    {
        const short readable = 1;
        PollEntry* entries = stackalloc PollEntry[] { new(socket, readable, 0), new(timer, readable, 0) };
        for (int silences = 0; silences < MaxSilentIntervals; )
        {
            if (poll(entries, 2, (int)Interval.TotalMilliseconds) <= 0)
            {
                silences++;
                continue;
            }

            if (entries[0].Results == 0)
            {
                PausePrograms(child, socket, timer);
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
