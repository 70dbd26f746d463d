// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Core;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Handles a child process's standard streams and exit on a dedicated thread, so callers never block. Output is read only on demand and is
/// not buffered. Thread-safe.
/// </summary>
internal sealed class ExecStreams
{
    private const int MaxReadBytes = 32 * 1024;

    // A pipe that is ready for writing accepts at least this number of bytes without blocking (PIPE_BUF).
    private const int MaxWriteBytes = 4096;

    // A terminal's final output can arrive shortly after the process exits.
    private const int LastOutputMilliseconds = 100;

    private const int FirstOutput = 3;
    private const int SignalBase = 128;

    private readonly Lock _lock = new();
    private readonly int _pid;
    private readonly SafeFileHandle _process;
    private readonly List<(SafeFileHandle File, LogStream Stream)> _outputs;
    private readonly SafeFileHandle _wakeRead;
    private readonly SafeFileHandle _wakeWrite;
    private readonly TaskCompletionSource<int> _exit = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private SafeFileHandle? _input;
    private TaskCompletionSource<ExecChunk?>? _reader;
    private (ReadOnlyMemory<byte> Data, TaskCompletionSource Done)? _writer;
    private bool _closed;

    /// <summary>Starts monitoring the process.</summary>
    /// <param name="pid">The child's process ID.</param>
    /// <param name="process">The child's pidfd.</param>
    /// <param name="input">The write end of its standard input.</param>
    /// <param name="outputs">The read ends of its output streams. A terminal uses one handle for input and output.</param>
    public ExecStreams(
        int pid,
        SafeFileHandle process,
        SafeFileHandle input,
        IReadOnlyList<(SafeFileHandle File, LogStream Stream)> outputs
    )
    {
        _pid = pid;
        _process = process;
        _input = input;
        _outputs = [.. outputs];
        (_wakeRead, _wakeWrite) = ProcessWatcher.Pipe();
        new Thread(Loop) { IsBackground = true, Name = "swarm-exec" }.Start();
    }

    /// <summary>Completes with the exit code when the process exits.</summary>
    public Task<int> Exit => _exit.Task;

    /// <summary>Reads the next chunk of output, or returns null at the end of the stream.</summary>
    public async Task<ExecChunk?> ReadAsync(CancellationToken cancellationToken)
    {
        var reader = new TaskCompletionSource<ExecChunk?>(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_closed || _outputs.Count == 0)
            {
                return null;
            }

            _reader = reader;
        }

        Wake();
        using (cancellationToken.Register(() => Cancel(reader, cancellationToken)))
        {
            return await reader.Task;
        }
    }

    /// <summary>Writes to standard input. Completes when the data is written, the input is closed, or the process exits.</summary>
    public async Task WriteAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_lock)
        {
            if (_closed || _input is null || _exit.Task.IsCompleted || data.IsEmpty)
            {
                return;
            }

            _writer = (data, done);
        }

        Wake();
        using (cancellationToken.Register(() => Cancel(done, cancellationToken)))
        {
            await done.Task;
        }
    }

    /// <summary>Closes standard input for a process that has no terminal.</summary>
    public void CloseInput()
    {
        lock (_lock)
        {
            EndInput();
        }
    }

    /// <summary>Resizes the terminal.</summary>
    public void Resize(ushort rows, ushort columns)
    {
        lock (_lock)
        {
            if (!_closed && _input is not null)
            {
                _ = LibC.SetTerminalSize(_input, rows, columns);
            }
        }
    }

    /// <summary>Closes the input and output. The thread keeps running until the process exits.</summary>
    public void Close()
    {
        lock (_lock)
        {
            _closed = true;
        }

        Wake();
    }

    private void Cancel(TaskCompletionSource<ExecChunk?> reader, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            // Cancel only a pending read, so that output already read for this caller is not lost.
            if (_reader == reader)
            {
                _reader = null;
                reader.TrySetCanceled(cancellationToken);
            }
        }
    }

    private void Cancel(TaskCompletionSource done, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_writer?.Done == done)
            {
                _writer = null;
                done.TrySetCanceled(cancellationToken);
            }
        }
    }

    private void Wake() => _ = LibC.Write(_wakeWrite, [1]);

    private void Loop()
    {
        byte[] buffer = new byte[MaxReadBytes];
        try
        {
            while (Step(buffer))
            {
                // Each step waits for the next event.
            }
        }
        catch (Exception e)
        {
            // An unhandled exception on this thread would crash the process, so pass it to the caller.
            lock (_lock)
            {
                _closed = true;
                _exit.TrySetException(e);
                CloseAll();
            }

            // The caller may still use the other handles, so leave them to their finalizers.
            return;
        }

        _process.Dispose();
        _wakeRead.Dispose();
        _wakeWrite.Dispose();
    }

    // Returns false once the process has exited and its streams are closed.
    private bool Step(byte[] buffer)
    {
        LibC.PollFd[] descriptors;
        int timeout;
        lock (_lock)
        {
            if (_closed)
            {
                CloseAll();
                if (_exit.Task.IsCompleted)
                {
                    return false;
                }
            }

            // poll(2) ignores negative descriptors.
            descriptors = new LibC.PollFd[FirstOutput + _outputs.Count];
            descriptors[0] = new LibC.PollFd { Fd = Number(_wakeRead), Events = Linux.POLLIN };
            descriptors[1] = new LibC.PollFd { Fd = _exit.Task.IsCompleted ? -1 : Number(_process), Events = Linux.POLLIN };
            descriptors[2] = new LibC.PollFd { Fd = _writer is null || _input is null ? -1 : Number(_input), Events = Linux.POLLOUT };
            for (int i = 0; i < _outputs.Count; i++)
            {
                descriptors[FirstOutput + i] = new LibC.PollFd
                {
                    Fd = _reader is null ? -1 : Number(_outputs[i].File),
                    Events = Linux.POLLIN,
                };
            }

            timeout = _exit.Task.IsCompleted && _reader is not null ? LastOutputMilliseconds : -1;
        }

        int ready = Poll(descriptors, timeout);
        if (descriptors[0].Returned != 0)
        {
            _ = LibC.TryRead(_wakeRead, buffer);
        }

        lock (_lock)
        {
            OnEvents(descriptors, isLastOutputRead: ready == 0, buffer);
        }

        return true;
    }

    private static unsafe int Poll(LibC.PollFd[] descriptors, int timeout)
    {
        fixed (LibC.PollFd* list = descriptors)
        {
            return LibC.poll(list, (nuint)descriptors.Length, timeout);
        }
    }

    private void OnEvents(LibC.PollFd[] descriptors, bool isLastOutputRead, byte[] buffer)
    {
        if (descriptors[1].Returned != 0 && LibC.waitpid(_pid, out int status, 0) == _pid)
        {
            const int signalMask = 0x7f;
            int signal = status & signalMask;
            _exit.TrySetResult(signal == 0 ? (status >> 8) & 0xff : SignalBase + signal);
            EndWrite();
        }

        if (descriptors[2].Returned != 0 && _writer is not null && _input is not null)
        {
            Write();
        }

        if (isLastOutputRead)
        {
            // Do not wait for end-of-file, since background processes may still hold the streams open.
            EndOutput();
        }

        for (int i = descriptors.Length - 1; i >= FirstOutput && _reader is not null; i--)
        {
            if (descriptors[i].Returned != 0 && i - FirstOutput < _outputs.Count)
            {
                Read(i - FirstOutput, buffer);
            }
        }
    }

    private void Read(int index, byte[] buffer)
    {
        (SafeFileHandle file, LogStream stream) = _outputs[index];
        int count = LibC.TryRead(file, buffer);
        if (count > 0)
        {
            _reader!.SetResult(new ExecChunk(stream, buffer.AsSpan(0, count).ToArray()));
            _reader = null;
        }
        else if (count == 0 || !IsTemporary(Marshal.GetLastPInvokeError()))
        {
            // Reading a closed terminal returns an error instead of end-of-file.
            _outputs.RemoveAt(index);
            CloseFile(file);
            if (_outputs.Count == 0)
            {
                EndOutput();
            }
        }
    }

    private void Write()
    {
        (ReadOnlyMemory<byte> data, TaskCompletionSource done) = _writer!.Value;
        int count = LibC.TryWrite(_input!, data.Span[..Math.Min(data.Length, MaxWriteBytes)]);
        if (count < 0 && !IsTemporary(Marshal.GetLastPInvokeError()))
        {
            EndInput();
        }
        else if (count == data.Length)
        {
            EndWrite();
        }
        else if (count > 0)
        {
            _writer = (data[count..], done);
        }
    }

    private static bool IsTemporary(int error) => error is Linux.EAGAIN or Linux.EINTR;

    private void EndWrite()
    {
        _writer?.Done.TrySetResult();
        _writer = null;
    }

    private void EndInput()
    {
        EndWrite();
        SafeFileHandle? input = _input;
        _input = null;
        CloseFile(input);
    }

    private void EndOutput()
    {
        List<SafeFileHandle> files = [.. _outputs.Select(static output => output.File)];
        _outputs.Clear();
        files.ForEach(CloseFile);
        _reader?.TrySetResult(null);
        _reader = null;
    }

    private void CloseAll()
    {
        EndOutput();
        EndInput();
    }

    // A terminal uses one handle for input and output, so keep it open until both are closed.
    private void CloseFile(SafeFileHandle? file)
    {
        if (file != _input && !_outputs.Exists(output => output.File == file))
        {
            file?.Dispose();
        }
    }

    private static int Number(SafeFileHandle handle) => (int)handle.DangerousGetHandle();
}
