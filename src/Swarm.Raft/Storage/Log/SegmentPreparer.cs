// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Preallocates the next segment by zero-filling and flushing it. Appends then change no file length or block allocation, so they take a
/// single write and cannot run out of disk space. Safe for use by two threads.
/// </summary>
internal sealed class SegmentPreparer(IBlockFileSystem files, string directory, int bytes) : IDisposable
{
    private static readonly byte[] Zeros = new byte[64 * 1024];
    private readonly Lock _lock = new();
    private string _path = "";
    private int _attempt;
    private IBlockFile? _file;
    private long _filled;
    private long _targetBytes = bytes;

    /// <summary>The number of bytes preallocated so far.</summary>
    internal long Bytes => Interlocked.Read(ref _filled);

    /// <summary>
    /// The target size of the next segment, never less than the configured size. A segment that is needed early may fall short of the
    /// target.
    /// </summary>
    internal long TargetBytes
    {
        get => Interlocked.Read(ref _targetBytes);
        set => Interlocked.Exchange(ref _targetBytes, Math.Max(bytes, value));
    }

    /// <summary>Preallocates and flushes part of the next segment.</summary>
    /// <param name="maxBytes">The maximum number of bytes to write.</param>
    /// <returns>True if there is more to do.</returns>
    internal bool Step(long maxBytes)
    {
        lock (_lock)
        {
            long desired = TargetBytes;
            if (_filled > desired)
            {
                _file!.SetLength(desired);
                Interlocked.Exchange(ref _filled, desired);
            }

            if (_filled == desired)
            {
                return false;
            }

            long to = Math.Min(desired, _filled + maxBytes);
            Fill(to);
            return to < desired;
        }
    }

    /// <summary>Takes the next segment, first extending it to the configured size if necessary.</summary>
    internal IBlockFile Take(out string path)
    {
        lock (_lock)
        {
            if (_filled < bytes)
            {
                Fill(bytes);
            }

            path = _path;
            IBlockFile file = _file!;
            _file = null;
            Interlocked.Exchange(ref _filled, 0);
            return file;
        }
    }

    private void Fill(long to)
    {
        if (_file is null)
        {
            // Use a new name: the previous segment may still have its temporary name.
            _path = Path.Combine(directory, FileNames.NextSegment(++_attempt));
            _file = files.Create(_path);
        }

        Zero(_file, _filled, to);
        _file.Flush();
        Interlocked.Exchange(ref _filled, to);
    }

    internal static void Zero(IBlockFile file, long from, long to)
    {
        while (from < to)
        {
            int length = (int)Math.Min(Zeros.Length, to - from);
            file.WriteAt(from, Zeros.AsSpan(0, length));
            from += length;
        }
    }

    public void Dispose()
    {
        lock (_lock)
        {
            _file?.Dispose();
            _file = null;
        }
    }
}
