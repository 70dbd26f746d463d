// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>A program, its process tree and its streams. The guest keeps its output and result until the node releases it.</summary>
internal sealed class ChildProgram(ProgramRequest request, Launched process, MainLog? log, long stopSignal)
{
    public const int KilledCode = 128 + SIGKILL;

    private const int MaxRememberedWrites = 64;

    private static readonly TimeSpan KillInterval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan KillTimeout = TimeSpan.FromSeconds(8);

    // Output that is written faster than this is sent in batches, because each frame costs the node and the engine CPU time.
    private static readonly TimeSpan BatchDelay = TimeSpan.FromMilliseconds(20);

    // The out-of-memory kills that a finished program has been blamed for.
    private static long _explainedKills;

    private readonly OutputPipe[] _outputs = process.Error is null
        ? [new(process.Output, FrameKind.Data, request.MaxOutputBytes, log)]
        :
        [
            new(process.Output, FrameKind.Data, request.MaxOutputBytes, log),
            new(process.Error, FrameKind.ErrorData, request.MaxOutputBytes, log),
        ];

    // How much of each recent write has reached the program, so that a retry delivers nothing twice.
    private readonly OrderedDictionary<long, long> _writes = [];
    private readonly TimeSpan _started = EventLoop.Now;
    private readonly TimeSpan _cpuBefore = log is null ? default : ContainerCgroup.CpuTime;
    private readonly long _killsBefore = ContainerCgroup.OutOfMemoryKills;
    private readonly long _explainedBefore = _explainedKills;
    private GuestException? _failure;
    private ProgramExit? _exit;
    private Report _usage;
    private int _pid;
    private TimeSpan? _killDeadline;
    private TimeSpan _nextKill;
    private TimeSpan _nextBatch;
    private HashSet<int> _lastKilled = [];
    private bool _wasStopped;
    private bool _isInputClosed;
    private bool _isAskedToStop;

    public ProgramRequest Request => request;

    public bool HasExited => _exit is not null;

    public bool HasTimedOut { get; private set; }

    /// <summary>Gets why the program was killed to protect the node, or an empty string.</summary>
    public string Eviction { get; private set; } = "";

    /// <summary>Gets whether the program, or anything that it has started, is running.</summary>
    public bool HasTree => process.Reports.Fd >= 0;

    public bool IsKilling => _killDeadline is not null && HasTree;

    public bool IsDrained => Array.TrueForAll(_outputs, static output => output.IsComplete);

    public bool IsReleased { get; private set; }

    /// <summary>Gets whether the guest can forget the program. Until then, it discards what background processes write.</summary>
    public bool IsGone => IsReleased && !HasTree && Array.TrueForAll(_outputs, static output => output.IsClosed);

    /// <summary>Gets the result, once the program has exited.</summary>
    public ProgramExit Exit
    {
        get
        {
            // The kernel doesn't add up the time of children whose parent ignores SIGCHLD, but the cgroup counts everything.
            TimeSpan cpuTime = TimeSpan.FromMicroseconds(_usage.CpuMicroseconds);
            return _exit! with
            {
                CpuTime = cpuTime > _exit.CpuTime ? cpuTime : _exit.CpuTime,
                PeakMemoryBytes = _usage.PeakKibibytes * 1024,
                HasTimedOut = HasTimedOut,
                Eviction = Eviction,
            };
        }
    }

    private bool HasTerminal => process.Error is null;

    public void Step()
    {
        if (!request.HasInput && !HasTerminal)
        {
            process.Input.Dispose();
        }

        while (TryRead(process.Failure) is { } failure)
        {
            _failure = Launcher.DescribeFailure(failure, request);
        }

        while (TryRead(process.Reports) is { } report)
        {
            _pid = report.Kind == ReportKind.Started ? (int)report.Value : _pid;
            _usage = report;
            if (report.Kind == ReportKind.Exited)
            {
                int signal = (int)report.Value & 0x7F;
                OnExited(signal == 0 ? (report.Value >> 8) & 0xFF : 128 + signal, signal == SIGKILL);
            }
        }

        // Without its reaper, a tree can't be told apart from the other programs.
        if (!HasTree && _pid > 0 && _usage.Kind != ReportKind.Finished)
        {
            _ = kill(-1, SIGKILL);
            _pid = 0;
        }

        if (!HasTree && !HasExited)
        {
            // The reaper was killed, or couldn't fork.
            OnExited(KilledCode, wasKilled: true);
        }

        if (!HasExited && _killDeadline is null && request.Timeout > TimeSpan.Zero && EventLoop.IsDue(_started + request.Timeout))
        {
            HasTimedOut = true;
            Kill();
        }

        if (IsKilling)
        {
            StepKill();
        }

        foreach (OutputPipe output in _outputs)
        {
            output.Step();
        }
    }

    /// <summary>Begins to kill the whole process tree.</summary>
    public void Kill(bool isTaskStopping = false)
    {
        if (_killDeadline is null)
        {
            _wasStopped = isTaskStopping && !HasExited;
            _killDeadline = EventLoop.Now + KillTimeout;

            // The reaper of a program that has exited usually follows at once, which saves a scan.
            _nextKill = HasExited ? EventLoop.Now + KillInterval : default;
            EventLoop.OnProgress();
        }
    }

    /// <summary>Kills the process tree before it can run again.</summary>
    public void Evict(string reason)
    {
        if (HasTree)
        {
            Eviction = HasExited || _killDeadline is not null ? Eviction : reason;
            Kill();
            _nextKill = default;
            StepKill();
        }
    }

    /// <summary>Asks every process in the tree to exit, once.</summary>
    public void AskToStop()
    {
        if (_isAskedToStop || !HasTree || _pid == 0)
        {
            return;
        }

        _isAskedToStop = true;
        foreach (int pid in ContainerProcesses.ListDescendants(process.Reaper))
        {
            _ = kill(pid, pid == _pid && log is not null ? (int)stopSignal : SIGTERM);

            // A stopped process handles the signal only once it continues.
            _ = kill(pid, SIGCONT);
        }

        // An interactive shell ignores SIGTERM.
        if (HasTerminal && !HasExited)
        {
            _ = kill(_pid, SIGHUP);
        }
    }

    /// <summary>Discards the output, and kills the program if it is still running.</summary>
    public void Release()
    {
        IsReleased = true;
        Array.ForEach(_outputs, static output => output.Release());
        if (!HasExited)
        {
            Kill();
        }
    }

    public IEnumerable<Pause> WaitUntilStarted()
    {
        while (process.Failure.Fd >= 0 || (_pid == 0 && HasTree))
        {
            yield return default;
        }

        if (_failure is not null)
        {
            // The main program is kept, so that a repeated request gets the same answer.
            IsReleased = log is null;
            throw _failure;
        }
    }

    public IEnumerable<Pause> Serve(Operation operation, Reader arguments, Channel channel)
    {
        switch (operation)
        {
            case Operation.ReadOutput:
                return SendOutput(channel);
            case Operation.WriteInput:
                return WriteInput(arguments.Number(), arguments.Number(), arguments.Bytes());
            case Operation.CloseInput when HasTerminal:
                const byte endOfFile = 4;
                return WriteInput(arguments.Number(), 0, (byte[])[endOfFile]);
            case Operation.CloseInput:
                _isInputClosed = true;
                process.Input.Dispose();
                break;
            case Operation.Signal when !HasExited && _pid > 0:
                long signal = arguments.Number();
                _ = kill(arguments.Flag() ? -_pid : _pid, (int)(signal == GuestProtocol.StopSignal ? stopSignal : signal));
                break;
            case Operation.Resize when HasTerminal:
                Launcher.Resize(process.Input, arguments.Number(), arguments.Number());
                break;
            case Operation.Kill:
                Kill();
                return WaitUntilKilled();
            case Operation.Release:
                Release();
                break;
        }

        return [];
    }

    private static Report? TryRead(Descriptor pipe)
    {
        Report report = default;
        int count = pipe.Fd < 0 ? Descriptor.WouldBlock : pipe.Read(MemoryMarshal.AsBytes(new Span<Report>(ref report)));
        if (count == 0)
        {
            pipe.Dispose();
        }

        return count > 0 ? report : null;
    }

    // The kernel counts out-of-memory kills per container. A failed program is blamed if it was the victim, or no other program has been.
    private void OnExited(long code, bool wasKilled)
    {
        bool isSuspect = code != 0 && _killDeadline is null;
        long kills = isSuspect ? ContainerCgroup.OutOfMemoryKills - _killsBefore : 0;
        long unexplained = kills - (_explainedKills - _explainedBefore);
        bool isOutOfMemory = (wasKilled ? kills : unexplained) > 0;
        _explainedKills += isOutOfMemory ? Math.Max(0, wasKilled ? Math.Min(1, unexplained) : unexplained) : 0;

        TimeSpan cpuTime = log is null ? default : ContainerCgroup.CpuTime - _cpuBefore;
        bool wasStopped = !HasTimedOut && (_isAskedToStop || (_wasStopped && wasKilled));
        _exit = new ProgramExit(code, isOutOfMemory, wasStopped, EventLoop.Now - _started, cpuTime, 0);
        Array.ForEach(_outputs, static output => output.OnProgramExited());
        if (!HasTerminal)
        {
            process.Input.Dispose();
        }
    }

    // A process that keeps forking and exiting can outrun any scan. While its reaper is stopped, its zombies use up the pid limit.
    private void StepKill()
    {
        if (!EventLoop.IsDue(_nextKill))
        {
            return;
        }

        _ = kill(process.Reaper, SIGSTOP);
        HashSet<int> killed = ContainerProcesses.KillDescendants(process.Reaper);
        if (killed.IsSubsetOf(_lastKilled))
        {
            _ = kill(process.Reaper, SIGCONT);
        }

        if (EventLoop.IsDue(_killDeadline!.Value))
        {
            // This is atomic, but takes every other program in the container with it.
            _ = kill(-1, SIGKILL);
        }

        _lastKilled = killed;
        _nextKill = EventLoop.Now + KillInterval;
        EventLoop.OnProgress();
    }

    private IEnumerable<Pause> WaitUntilKilled()
    {
        while (HasTree)
        {
            yield return default;
        }
    }

    private IEnumerable<Pause> WriteInput(long writeId, long offset, ReadOnlyMemory<byte> data)
    {
        if (_writes.TryAdd(writeId, 0) && _writes.Count > MaxRememberedWrites)
        {
            _writes.RemoveAt(0);
        }

        // A program is free to exit or close its input without reading it.
        while (!HasExited && _writes.TryGetValue(writeId, out long written) && written < offset + data.Length)
        {
            if (_isInputClosed || !request.HasInput)
            {
                throw new GuestException(GuestError.FailedPrecondition, "the program's standard input is closed");
            }

            int count = process.Input.Write(data.Span[(int)Math.Max(0, written - offset)..]);
            _writes[writeId] = count == 0 ? offset + data.Length : Math.Max(written, offset) + Math.Max(0, count);
            _nextBatch = default;
            yield return default;
        }
    }

    // The first frame has the offsets of the oldest bytes that the guest still has.
    private IEnumerable<Pause> SendOutput(Channel channel)
    {
        channel.Send(FrameKind.Accepted, new Writer().Add(_outputs[0].Rewind()).Add(HasTerminal ? 0 : _outputs[1].Rewind()).Payload);
        while (!HasExited || IsKilling || !IsDrained || Array.Exists(_outputs, static output => output.Unsent > 0))
        {
            if (IsReleased)
            {
                throw new GuestException(GuestError.Aborted, "the program's output was discarded");
            }

            bool hasSent = false;
            foreach (OutputPipe output in _outputs)
            {
                if (
                    output.Unsent > 0
                    && channel.CanSend
                    && (output.Unsent >= GuestProtocol.MaxDataBytes || HasExited || EventLoop.IsDue(_nextBatch))
                )
                {
                    output.Send(channel);
                    hasSent = true;
                }
            }

            _nextBatch = hasSent ? EventLoop.Now + BatchDelay : _nextBatch;
            yield return default;
        }

        channel.Result = Exit.Write();
    }
}
