// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Logging;
using Microsoft.Win32.SafeHandles;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Watches every task's supervisor and pipes on a single thread, and polls their log and port files. Uses pidfds (Linux 5.3) to guard
/// against PID reuse.
/// </summary>
internal sealed unsafe class ProcessWatcher : IDisposable
{
    private readonly Lock _lock = new();
    private readonly List<Watch> _watched = [];
    private readonly int _pollMilliseconds;
    private readonly ILogger _logger;
    private readonly SafeFileHandle _wakeRead;
    private readonly SafeFileHandle _wakeWrite;
    private readonly Thread _thread;
    private bool _stopping;

    public ProcessWatcher(TimeSpan pollInterval, ILogger logger)
    {
        _pollMilliseconds = (int)pollInterval.TotalMilliseconds;
        _logger = logger;
        (_wakeRead, _wakeWrite) = Pipe();
        _thread = new Thread(Loop) { IsBackground = true, Name = "swarm-process-watch" };
        _thread.Start();
    }

    /// <summary>Opens a pidfd. Returns null if the process does not exist, including when its PID has been reused for a thread.</summary>
    public static SafeFileHandle? OpenProcess(int pid)
    {
        nint fd = LibC.syscall(Linux.SYS_pidfd_open, pid, 0, 0);
        if (fd >= 0)
        {
            return new SafeFileHandle(fd, ownsHandle: true);
        }

        // A thread ID fails with EINVAL, or with ENOENT since Linux 6.15.
        return Marshal.GetLastPInvokeError() is Linux.ESRCH or Linux.ENOENT or Linux.EINVAL
            ? null
            : throw LibC.Failure($"cannot watch process {pid}. Linux 5.3 or later is required");
    }

    public static (SafeFileHandle Read, SafeFileHandle Write) Pipe()
    {
        SafeFileHandle.CreateAnonymousPipe(out SafeFileHandle read, out SafeFileHandle write);
        return (read, write);
    }

    public void Add(SafeFileHandle pidFd, ProcessRun run) => AddProcess(pidFd, run.TaskId, run.OnSupervisorExited, run.Poll);

    /// <summary>Takes ownership of a process descriptor, and reports when the process exits.</summary>
    public void AddProcess(SafeFileHandle pidFd, string taskId, Action onExit, Action? onInterval = null)
    {
        Add(new Watch(pidFd, taskId, OnReadable, onInterval));

        bool OnReadable()
        {
            onExit();
            return false;
        }
    }

    /// <summary>
    /// Takes ownership of a pipe, and calls <paramref name="onReadable"/> for each event until it returns false. While
    /// <paramref name="budget"/> is used up, the pipe is not read, so small writes accumulate and a writer that fills it blocks.
    /// </summary>
    public void AddPipe(SafeFileHandle pipe, string taskId, Func<bool> onReadable, OutputBudget? budget) =>
        Add(new Watch(pipe, taskId, onReadable, null, budget));

    private void Add(Watch watch)
    {
        lock (_lock)
        {
            ObjectDisposedException.ThrowIf(_stopping, this);
            _watched.Add(watch);
        }

        Wake();
    }

    /// <summary>Stops watching. The tasks keep running.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            if (_stopping)
            {
                return;
            }

            _stopping = true;
        }

        Wake();
        _thread.Join();
    }

    /// <summary>Closes the watched descriptors. Nothing else may be using them.</summary>
    public void Dispose()
    {
        Stop();
        foreach (Watch watch in _watched)
        {
            watch.Handle.Dispose();
        }

        _wakeRead.Dispose();
        _wakeWrite.Dispose();
    }

    private void Wake() => _ = LibC.Write(_wakeWrite, [1]);

    private void Loop()
    {
        byte[] drain = new byte[64];
        long lastInterval = Stopwatch.GetTimestamp();
        while (true)
        {
            Watch[] watched;
            lock (_lock)
            {
                if (_stopping)
                {
                    return;
                }

                watched = [.. _watched];
            }

            var fds = new LibC.PollFd[watched.Length + 1];
            fds[^1] = new LibC.PollFd { Fd = (int)_wakeRead.DangerousGetHandle(), Events = Linux.POLLIN };
            int remaining = (int)Math.Ceiling(Math.Max(0, _pollMilliseconds - Stopwatch.GetElapsedTime(lastInterval).TotalMilliseconds));
            for (int i = 0; i < watched.Length; i++)
            {
                fds[i] = new LibC.PollFd { Fd = (int)watched[i].Handle.DangerousGetHandle(), Events = Linux.POLLIN };
                TimeSpan delay = watched[i].Budget?.GetDelay() ?? TimeSpan.Zero;
                if (delay > TimeSpan.Zero)
                {
                    // poll(2) still reports a pipe whose writers have all exited.
                    fds[i].Events = 0;
                    remaining = Math.Min(remaining, (int)Math.Ceiling(delay.TotalMilliseconds));
                }
            }

            fixed (LibC.PollFd* list = fds)
            {
                _ = LibC.poll(list, (nuint)fds.Length, watched.Length == 0 ? -1 : remaining);
            }

            if (fds[^1].Returned != 0)
            {
                _ = LibC.Read(_wakeRead, drain);
            }

            bool isDue = Stopwatch.GetElapsedTime(lastInterval).TotalMilliseconds >= _pollMilliseconds;
            for (int i = 0; i < watched.Length; i++)
            {
                Visit(watched[i], isReadable: fds[i].Returned != 0, isDue);
            }

            lastInterval = isDue ? Stopwatch.GetTimestamp() : lastInterval;
        }
    }

    private void Visit(Watch watch, bool isReadable, bool isDue)
    {
        bool keep = !isReadable;
        try
        {
            if (isReadable)
            {
                keep = watch.OnReadable();
            }
            else if (isDue)
            {
                watch.OnInterval?.Invoke();
            }
        }
        catch (Exception e)
        {
            // All tasks share this thread, so it must survive errors. A full disk, for example, may lose log lines but does not stop the
            // task.
            ProcessLog.OutputReadFailed(_logger, watch.TaskId, e);
        }

        if (!keep)
        {
            lock (_lock)
            {
                _watched.Remove(watch);
            }

            watch.Handle.Dispose();
        }
    }

    private sealed record Watch(
        SafeFileHandle Handle,
        string TaskId,
        Func<bool> OnReadable,
        Action? OnInterval,
        OutputBudget? Budget = null
    );
}
