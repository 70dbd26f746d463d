// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Api;
using Swarm.Runtime.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Copies one stream's raw output file to the log. The task writes directly to the file, so it can keep writing while the agent is down.
/// Copied data is freed by hole punching, which does not affect the writer. On file systems without that feature, the file is truncated
/// once it is fully copied or too large, losing any concurrent writes. Holds no buffer while idle.
/// </summary>
internal sealed class RawOutput(string path, LogStream stream, LineLog log, ProcessExecutorOptions options, TimeProvider time) : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    // Limits the work per call, so that a noisy task cannot starve the others.
    private const long MaxBytesPerCall = 4 * 1024 * 1024;

    // A conservative estimate of how much one CPU can copy.
    private const double BytesPerCpuSecond = 128 * 1024 * 1024;
    private const long HoleBytes = 1024 * 1024;
    private const long BlockBytes = 4096;

    private readonly SafeFileHandle _file = LibC.Open(path, Linux.O_RDWR);
    private long _freed;
    private (long Length, long Offset) _exhausted = (-1, -1);

    /// <summary>Gets whether the file is left intact, because it is bounded and may be replayed.</summary>
    public bool IsRetained { get; init; }

    /// <summary>Gets the task's CPU limit, which slows down copying. Output that falls too far behind is skipped with a notice.</summary>
    public double? CpuLimit { get; init; }

    private long BytesPerCall =>
        CpuLimit is { } cpus
            ? (long)Math.Clamp(cpus * options.PollInterval.TotalSeconds * BytesPerCpuSecond, 1, MaxBytesPerCall)
            : MaxBytesPerCall;

    private long Offset => stream == LogStream.Stderr ? log.StderrOffset : log.StdoutOffset;

    /// <summary>
    /// Copies new output to the log. With <paramref name="last"/>, copies all remaining output, including an incomplete last line.
    /// </summary>
    /// <returns>True if output was copied.</returns>
    /// <exception cref="IOException">A disk error occurred. The next call resumes after the last line that was copied.</exception>
    public bool CopyNewOutput(bool last)
    {
        long length = RandomAccess.GetLength(_file);
        long begin = Offset;
        if ((length, begin) == _exhausted && !last)
        {
            return false;
        }

        if (length < begin)
        {
            AppendNotice(0, "[output may be missing because the task truncated this stream; redirect with >> instead of >]");
            log.Flush();
            _freed = 0;
            begin = 0;
        }

        long offset = SkipBacklog(begin, length);
        if (offset < length)
        {
            byte[] buffer = ArrayPool<byte>.Shared.Rent(Math.Max(ChunkBytes, options.MaxLogLineBytes + 1));
            try
            {
                offset = CopyChunks(buffer, offset, length, last);
            }
            finally
            {
                ArrayPool<byte>.Shared.Return(buffer);
            }
        }

        ReleaseSpace(offset, length);
        return offset != begin;
    }

    public void Dispose() => _file.Dispose();

    // Skips output that the log could not keep anyway. A task may have been writing for days while the agent was down.
    private long SkipBacklog(long offset, long length)
    {
        if (length - offset <= options.MaxLogBytes)
        {
            return offset;
        }

        long from = length - options.MaxLogBytes;
        AppendNotice(from, $"[{from - offset} bytes of output were skipped because the task wrote faster than the agent could read]");
        return from;
    }

    private long CopyChunks(byte[] buffer, long offset, long length, bool last)
    {
        long limit = last ? long.MaxValue : offset + BytesPerCall;
        while (offset < length && offset < limit)
        {
            int read = RandomAccess.Read(_file, buffer.AsSpan(0, (int)Math.Min(buffer.Length, length - offset)), offset);
            int taken = CopyLines(buffer.AsSpan(0, read), offset, last && offset + read >= length);
            if (taken == 0)
            {
                // The line is incomplete. Wait for more output.
                _exhausted = (length, offset);
                break;
            }

            offset += taken;
        }

        return offset;
    }

    private int CopyLines(ReadOnlySpan<byte> text, long offset, bool isEnd)
    {
        DateTimeOffset now = time.GetUtcNow();
        int start = 0;
        while (start < text.Length)
        {
            ReadOnlySpan<byte> rest = text[start..];
            int max = options.MaxLogLineBytes;

            // Lines share a block, so that timestamps and offsets take up little of the log.
            int length = rest[..Math.Min(rest.Length, max + 1)].LastIndexOf((byte)'\n') + 1;
            if (length == 0)
            {
                if (rest.Length <= max && !isEnd)
                {
                    break;
                }

                length = rest.Length <= max ? rest.Length : LogSelection.FragmentLength(rest, max);
            }

            start += length;
            log.Append(now, stream, offset + start, rest[..length], isBlock: true);
        }

        return start;
    }

    private void ReleaseSpace(long offset, long length)
    {
        long upTo = offset / BlockBytes * BlockBytes;
        if (IsRetained || upTo - _freed < HoleBytes)
        {
            return;
        }

        // Space may be released only after its lines are in the log.
        log.Flush();
        if (LibC.fallocate(_file, Linux.FALLOC_FL_PUNCH_HOLE | Linux.FALLOC_FL_KEEP_SIZE, _freed, upTo - _freed) == 0)
        {
            _freed = upTo;
        }
        else if (Marshal.GetLastPInvokeError() == Linux.EOPNOTSUPP)
        {
            Truncate(offset, length);
        }
    }

    private void Truncate(long offset, long length)
    {
        long left = RandomAccess.GetLength(_file) - offset;
        if (left > 0 && length <= 2 * options.MaxLogBytes)
        {
            return;
        }

        if (left > 0)
        {
            AppendNotice(offset, $"[{left} bytes of output were skipped because the task wrote faster than the agent could read]");
        }

        RandomAccess.SetLength(_file, 0);
        _freed = 0;
        log.ResetOffset(time.GetUtcNow(), stream);
    }

    private void AppendNotice(long offset, string text) => log.Append(time.GetUtcNow(), stream, offset, Encoding.ASCII.GetBytes(text));
}
