// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Core;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Captures the exact output of a run or a command in bounded files, which a later agent can replay. Thread-safe.</summary>
/// <remarks>
/// The program writes to named pipes, so it can neither truncate its output nor fill the disk. Its supervisor writes to a third pipe
/// when the program starts, and closes it when the program exits. The agent then saves the remaining output, deletes the third pipe to mark
/// the files as complete, and kills the supervisor. Whatever background processes write after that is discarded.
/// </remarks>
internal sealed class CapturedProgram(TaskDirectory directory, TaskRecord record, RunServices services, OutputBudget budget)
{
    private const int ChunkBytes = 32 * 1024;

    // Estimated CPU time. Saved output also passes through the agent's spool and on to the caller.
    private const double DiscardMicroseconds = 300;
    private const double SaveMicroseconds = 600;
    private const double SavedByteMicroseconds = 0.005;

    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _started = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _finished = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CapturedOutput[] _outputs =
    [
        new(directory.RawStdout, LogStream.Stdout, record.MaxOutputBytes ?? 0),
        new(directory.RawStderr, LogStream.Stderr, record.MaxOutputBytes ?? 0),
    ];
    private TaskCompletionSource? _changed;
    private long? _startTimestamp;
    private string? _error;
    private bool _isDetached;

    /// <summary>Completes when the program starts, or once it is certain not to.</summary>
    public Task Started => _started.Task;

    /// <summary>Completes when the program has exited and its output is saved, or when the executor is disposed.</summary>
    public Task Finished => _finished.Task;

    public TimeSpan? RunTime { get; private set; }

    /// <summary>Gets whether the program may have written more than was saved. Valid once it has finished.</summary>
    public bool IsIncomplete => _error is not null || _outputs.Any(static output => output.IsTruncated || output.Error is not null);

    /// <summary>Gets whether a process, possibly in the background, can still write output.</summary>
    public bool HasWriters => _error is null && _outputs.Any(static output => !output.IsClosed);

    /// <summary>Starts capturing, just before the supervisor starts the program.</summary>
    public void Start()
    {
        lock (_lock)
        {
            WatchOutputs();
            WatchEvents();
            _startTimestamp = services.Time.GetTimestamp();
        }
    }

    /// <summary>Takes over from an earlier agent.</summary>
    public void Resume(bool hasSupervisor)
    {
        lock (_lock)
        {
            bool isComplete = !File.Exists(directory.Events);
            if (record.IsFromEarlierBoot() || !(isComplete || hasSupervisor))
            {
                _error = "the machine restarted or the supervisor was killed";
                Finish();
                return;
            }

            Array.ForEach(_outputs, output => output.IsSealed = isComplete);
            try
            {
                WatchOutputs();
                if (!isComplete)
                {
                    WatchEvents();
                    return;
                }
            }
            catch (IOException e)
            {
                // Without its pipes, the program would block forever.
                _error = e.Message;
            }

            Finish();
        }
    }

    /// <summary>Saves the last output of a program that has exited, and releases its supervisor. Idempotent.</summary>
    public void Finish()
    {
        lock (_lock)
        {
            if (Finished.IsCompleted)
            {
                return;
            }

            try
            {
                if (_error is null)
                {
                    Seal();
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                _error = e.Message;
            }

            Complete();
            TaskProcesses.Signal(record, StopSignal.Kill);
        }
    }

    /// <summary>Leaves the program to the next agent, after the watcher has stopped.</summary>
    public void Detach()
    {
        lock (_lock)
        {
            _isDetached = true;
            Array.ForEach(_outputs, static output => output.Detach());
            Complete();
        }
    }

    public void ThrowIfDetached()
    {
        if (_isDetached)
        {
            throw TaskControllerException.Closed(record.TaskId);
        }
    }

    /// <summary>Reads the output from its first byte until the program exits.</summary>
    public async IAsyncEnumerable<ExecChunk> ReadAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        long[] offsets = new long[_outputs.Length];
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            Task? changed;
            lock (_lock)
            {
                ThrowIfDetached();
                _changed ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
                changed = Finished.IsCompleted ? null : _changed.Task;
            }

            long before = offsets.Sum();
            for (int i = 0; i < _outputs.Length; i++)
            {
                if (Read(_outputs[i], offsets[i]) is { IsEmpty: false } data)
                {
                    offsets[i] += data.Length;
                    yield return new ExecChunk(_outputs[i].Stream, data);
                }
            }

            if (offsets.Sum() > before)
            {
                continue;
            }

            if (changed is null)
            {
                break;
            }

            await changed.WaitAsync(cancellationToken);
        }

        if ((_error ?? _outputs[0].Error ?? _outputs[1].Error) is { } error)
        {
            throw Unavailable(error);
        }
    }

    private ReadOnlyMemory<byte> Read(CapturedOutput output, long offset)
    {
        try
        {
            using SafeFileHandle file = LibC.Open(output.FilePath, Linux.O_RDONLY);
            byte[] data = new byte[Math.Clamp(RandomAccess.GetLength(file) - offset, 0, ChunkBytes)];
            return data.AsMemory(0, RandomAccess.Read(file, data, offset));
        }
        catch (IOException e)
        {
            throw Unavailable(output.Error ?? e.Message);
        }
    }

    private TaskControllerException Unavailable(string reason) => new($"some output of task {record.TaskId} is unavailable: {reason}");

    private void Seal()
    {
        // File times are coarse, but they are all that is left if the program was started by an earlier agent.
        TimeSpan elapsed = _startTimestamp is { } start
            ? services.Time.GetElapsedTime(start)
            : File.GetLastWriteTimeUtc(directory.Report) - File.GetLastWriteTimeUtc(directory.Record);
        RunTime = elapsed < TimeSpan.Zero ? TimeSpan.Zero : elapsed;
        foreach (CapturedOutput output in _outputs)
        {
            output.Drain();
            output.IsSealed = true;
        }

        File.Delete(directory.Events);
        File.Delete(directory.Input);
    }

    private void WatchOutputs()
    {
        foreach (CapturedOutput output in _outputs)
        {
            Watch(output.Open(), () => OnOutput(output), budget);
        }
    }

    private void WatchEvents()
    {
        SafeFileHandle events = LibC.Open(directory.Events, Linux.O_RDONLY | Linux.O_NONBLOCK);
        Watch(events, () => OnEvent(events));
    }

    // poll(2) never reports a named pipe that had no writer when it was opened, so read it once first.
    private void Watch(SafeFileHandle pipe, Func<bool> onReadable, OutputBudget? pacing = null)
    {
        if (onReadable())
        {
            services.Watcher.AddPipe(pipe, record.TaskId, onReadable, pacing);
        }
        else
        {
            pipe.Dispose();
        }
    }

    private bool OnOutput(CapturedOutput output)
    {
        lock (_lock)
        {
            if (!output.IsTruncated)
            {
                Notify();
            }

            long before = output.Length;
            output.Drain();
            long saved = output.Length - before;
            budget.Charge(saved == 0 ? DiscardMicroseconds : Math.Max(SaveMicroseconds, saved * SavedByteMicroseconds));
            return !output.IsClosed;
        }
    }

    private bool OnEvent(SafeFileHandle events)
    {
        Span<byte> buffer = stackalloc byte[16];
        int count = LibC.TryRead(events, buffer);
        if (count > 0)
        {
            _started.TrySetResult();
            count = LibC.TryRead(events, buffer);
        }

        if (count == 0)
        {
            Finish();
        }

        return count != 0;
    }

    private void Complete()
    {
        _started.TrySetResult();
        _finished.TrySetResult();
        Notify();
    }

    // Readers take the lock when they wake, so they see everything that the caller does while holding it.
    private void Notify()
    {
        _changed?.SetResult();
        _changed = null;
    }
}
