// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>Moves one stream of a <see cref="CapturedProgram"/> from its named pipe to its file. Not thread-safe.</summary>
internal sealed class CapturedOutput(string path, LogStream stream, long maxBytes)
{
    private const int ChunkBytes = 64 * 1024;
    private const int DetachedPipeBytes = 1024 * 1024;

    private SafeFileHandle? _pipe;
    private long _length;

    public string FilePath => path;

    public LogStream Stream => stream;

    /// <summary>Gets or sets whether further output is discarded.</summary>
    public bool IsSealed { get; set; }

    /// <summary>Gets whether every writer has closed the pipe.</summary>
    public bool IsClosed { get; private set; }

    /// <summary>Gets the number of bytes saved.</summary>
    public long Length => _length;

    public bool IsTruncated => _length > maxBytes;

    /// <summary>Gets the reason output was lost, or null if none was.</summary>
    public string? Error { get; private set; }

    /// <summary>Opens the pipe. The caller disposes it once <see cref="IsClosed"/> is true.</summary>
    public SafeFileHandle Open()
    {
        _length = new FileInfo(path) is { Exists: true } file ? file.Length : 0;
        _pipe = LibC.Open(TaskDirectory.PipeOf(path), Linux.O_RDONLY | Linux.O_NONBLOCK);
        Drain();
        _ = LibC.fcntl(_pipe, LibC.F_SETPIPE_SZ, ChunkBytes);
        return _pipe;
    }

    /// <summary>Enlarges the pipe for an agent restart. It is normally small, because pipes count against a per-user limit.</summary>
    public void Detach()
    {
        if (_pipe is { IsClosed: false })
        {
            _ = LibC.fcntl(_pipe, LibC.F_SETPIPE_SZ, DetachedPipeBytes);
        }
    }

    /// <summary>Consumes everything that was written before this call. Returns even if a writer never stops.</summary>
    public void Drain()
    {
        if (_pipe is null || IsClosed)
        {
            return;
        }

        for (int left = Math.Max(ChunkBytes, LibC.fcntl(_pipe, LibC.F_GETPIPE_SZ, 0)); left > 0; )
        {
            int count = IsSealed || IsTruncated ? Discard(_pipe) : Save(_pipe);
            if (count <= 0)
            {
                IsClosed = count == 0;
                return;
            }

            left -= count;
        }
    }

    private static int Discard(SafeFileHandle pipe) => LibC.TryRead(pipe, stackalloc byte[ChunkBytes / 4]);

    // splice(2) consumes exactly the bytes that it writes, so killing the agent cannot lose any. Returns -1 if the pipe is empty.
    private int Save(SafeFileHandle pipe)
    {
        try
        {
            using SafeFileHandle file = LibC.Open(path, Linux.O_WRONLY);
            long wanted = Math.Min(ChunkBytes - 1, maxBytes - _length) + 1;
            int count;
            do
            {
                count = (int)LibC.splice(pipe, 0, file, ref _length, (nuint)wanted, LibC.SPLICE_F_NONBLOCK);
            } while (count < 0 && Marshal.GetLastPInvokeError() == Linux.EINTR);
            return count >= 0 || Marshal.GetLastPInvokeError() == Linux.EAGAIN ? count : throw LibC.Failure($"cannot write {path}");
        }
        catch (IOException e)
        {
            // The missing file tells the next agent about the loss, even if the disk is full.
            Error = e.Message;
            IsSealed = true;
            _ = LibC.unlinkat(LibC.CurrentDirectory, in LibC.ToCString(path)[0], 0);
            return Discard(pipe);
        }
    }
}
