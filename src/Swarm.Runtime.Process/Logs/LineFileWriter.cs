// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Runtime.Process;

/// <summary>
/// Writes a <see cref="LineLog"/> file in batches. Holds a buffer only while lines are pending. If a write fails, the pending lines are
/// discarded, and the caller must add them again. Not thread-safe.
/// </summary>
internal sealed class LineFileWriter(string path) : IDisposable
{
    private const int BatchBytes = 64 * 1024;
    private const int MaxHeadBytes = 80;

    private SafeFileHandle? _file;
    private byte[] _batch = [];
    private int _count;
    private long? _written;

    /// <summary>The file length in bytes, including pending lines.</summary>
    public long Length => (_written ??= LengthOnDisk()) + _count;

    /// <summary>Gets whether the batch is large enough to flush.</summary>
    public bool IsFull => _count >= BatchBytes;

    /// <summary>Adds an entry.</summary>
    public void Add(DateTimeOffset time, char kind, long offset, ReadOnlySpan<byte> data)
    {
        Reserve(MaxHeadBytes + data.Length);
        Span<byte> room = _batch.AsSpan(_count);
        _ = Utf8Formatter.TryFormat(time.UtcDateTime, room, out int length, 'O');
        room[length++] = (byte)' ';
        room[length++] = (byte)kind;
        room[length++] = (byte)' ';
        _ = Utf8Formatter.TryFormat(offset, room[length..], out int digits);
        length += digits;
        room[length++] = (byte)' ';
        if (LineFileEntry.IsBlock(kind))
        {
            _ = Utf8Formatter.TryFormat(data.Length, room[length..], out digits);
            length += digits;
            room[length++] = (byte)'\n';
        }

        data.CopyTo(room[length..]);
        length += data.Length;
        room[length++] = (byte)'\n';
        _count += length;
    }

    /// <summary>Writes the pending lines.</summary>
    /// <exception cref="IOException">The write failed, and the entire batch was discarded.</exception>
    /// <exception cref="UnauthorizedAccessException">The write failed, and the entire batch was discarded.</exception>
    public void Flush()
    {
        if (_count == 0)
        {
            return;
        }

        long start = 0;
        try
        {
            _file ??= Open();
            start = _written ??= LengthOnDisk();
            RandomAccess.Write(_file, _batch.AsSpan(0, _count), start);
            _written = start + _count;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            TruncateTo(start);
            throw;
        }
        finally
        {
            ReleaseBuffer();
        }
    }

    /// <summary>Closes the file. The next write reopens it and appends.</summary>
    public void Dispose()
    {
        ReleaseBuffer();
        _file?.Dispose();
        _file = null;
        _written = null;
    }

    private void Reserve(int bytes)
    {
        if (_batch.Length - _count >= bytes)
        {
            return;
        }

        byte[] larger = ArrayPool<byte>.Shared.Rent(Math.Max(_count + bytes, _count == 0 ? 4 * 1024 : _count * 2));
        _batch.AsSpan(0, _count).CopyTo(larger);
        int count = _count;
        ReleaseBuffer();
        _batch = larger;
        _count = count;
    }

    private void ReleaseBuffer()
    {
        if (_batch.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_batch);
        }

        _batch = [];
        _count = 0;
    }

    // Rolls back a partial write, which a full disk can leave behind.
    private void TruncateTo(long start)
    {
        try
        {
            if (_file is not null)
            {
                RandomAccess.SetLength(_file, start);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            // The next write overwrites the partial data.
        }

        _file?.Dispose();
        _file = null;
    }

    private long LengthOnDisk() => new FileInfo(path) is { Exists: true } file ? file.Length : 0;

    private SafeFileHandle Open()
    {
        if (!File.Exists(path))
        {
            using var made = new FileStream(
                path,
                new FileStreamOptions
                {
                    Mode = FileMode.CreateNew,
                    Access = FileAccess.Write,
                    BufferSize = 0,
                    UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite,
                }
            );
            _written = 0;
        }

        return File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
    }
}
