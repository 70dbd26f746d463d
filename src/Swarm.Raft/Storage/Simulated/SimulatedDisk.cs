// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// A seeded, in-memory disk for fault-injection tests, including your own. A power failure randomly keeps or loses each unflushed 512-byte
/// sector and directory entry. As on Linux, a failed flush loses data even though the next one succeeds. You can also fail any call, fill
/// the disk and flip bits. Slashes and backslashes in paths are equivalent. This class is thread-safe, but deterministic only when used
/// from a single thread.
/// </summary>
public sealed class SimulatedDisk : IBlockFileSystem
{
    /// <summary>The sector size in bytes. Sector writes are atomic.</summary>
    internal const int SectorBytes = 512;

    private const int NoSuchFile = 2;
    private const int Busy = 11;
    private const int NoSpace = 28;
    private readonly Lock _lock = new();
    private readonly SplitMix _random;
    private readonly SortedDictionary<string, SimulatedContents> _visible = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, SimulatedContents> _durable = new(StringComparer.Ordinal);
    private readonly List<NameChange> _pending = [];
    private readonly HashSet<string> _locks = new(StringComparer.Ordinal);
    private long _failAt = -1;
    private int _failWith;
    private int _starts;

    /// <summary>Creates an empty disk.</summary>
    /// <param name="seed">The random seed that determines which data survives a power failure.</param>
    public SimulatedDisk(ulong seed) => _random = new SplitMix(seed);

    /// <summary>Gets or sets the total capacity in bytes, beyond which writes fail with ENOSPC. The default is unlimited.</summary>
    public long Capacity { get; set; } = long.MaxValue;

    /// <summary>Gets the number of calls made so far.</summary>
    public long Calls { get; private set; }

    /// <summary>
    /// Gets or sets an optional fault-injection callback. It receives each call's operation, path and offset, and returns an errno to fail
    /// the call or 0 to allow it.
    /// </summary>
    public Func<DiskOperation, string, long, int>? Fault { get; set; }

    /// <summary>Gets the total size of all files, in bytes.</summary>
    public long Bytes
    {
        get
        {
            lock (_lock)
            {
                return _visible.Values.Sum(f => (long)f.Length);
            }
        }
    }

    /// <summary>Causes one call to fail.</summary>
    /// <param name="call">The zero-based call number, as counted by <see cref="Calls"/>.</param>
    /// <param name="errorNumber">The error number (errno), for example 5 for EIO.</param>
    public void FailAt(long call, int errorNumber)
    {
        lock (_lock)
        {
            _failAt = call;
            _failWith = errorNumber;
        }
    }

    /// <summary>
    /// Simulates a power failure and restart. Any or all unflushed data may be lost, and open files and locks become invalid.
    /// </summary>
    public void CutPower()
    {
        lock (_lock)
        {
            // Half of the time, keep everything or nothing. Otherwise, decide each change at random.
            int luck = _random.Next(4) switch
            {
                0 => 0,
                1 => 100,
                _ => 1 + _random.Next(99),
            };
            SimulatedContents[] allFiles = _visible
                .Values.Concat(_durable.Values)
                .Concat(_pending.Select(p => p.File))
                .Distinct()
                .ToArray();
            foreach (SimulatedContents file in allFiles)
            {
                file.LosePower(_random, luck);
            }

            foreach (NameChange change in _pending)
            {
                if (_random.Next(100) < luck)
                {
                    change.Apply(_durable);
                }
            }

            _pending.Clear();
            _visible.Clear();
            foreach ((string path, SimulatedContents file) in _durable)
            {
                _visible.Add(path, file);
            }

            Restart();
        }
    }

    /// <summary>
    /// Simulates a process crash without a reboot. All written data survives, flushed or not, but open files and locks become invalid.
    /// </summary>
    public void KillProcess()
    {
        lock (_lock)
        {
            Restart();
        }
    }

    /// <summary>Flips a bit in both the visible and durable contents of a file.</summary>
    /// <param name="path">The file.</param>
    /// <param name="offset">The byte offset.</param>
    /// <param name="bit">The bit index, from 0 to 7.</param>
    public void FlipBit(string path, long offset, int bit)
    {
        path = Normalize(path);
        lock (_lock)
        {
            Find(DiskOperation.Write, path).Flip((int)offset, (byte)(1 << bit));
        }
    }

    /// <summary>
    /// Durably corrupts a file while the simulated process is stopped. The seed determines the position, which is usually in the used part
    /// of the file.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="corruption">The type of corruption.</param>
    /// <param name="earlier">A <see cref="Copy"/> of this disk. Only <see cref="FileCorruption.OlderVersion"/> uses it.</param>
    /// <exception cref="LogIOException">The file does not exist.</exception>
    public void Corrupt(string path, FileCorruption corruption, SimulatedDisk earlier)
    {
        ArgumentNullException.ThrowIfNull(earlier);
        byte[] content = ReadAll(path);
        byte[]? older = corruption == FileCorruption.OlderVersion && earlier.Exists(path) ? earlier.ReadAll(path) : null;
        path = Normalize(path);
        lock (_lock)
        {
            byte[]? result = corruption is FileCorruption.Deleted or FileCorruption.OlderVersion
                ? older
                : CorruptContent(content, corruption);
            _pending.RemoveAll(change => change.To == path);
            if (result is null)
            {
                _visible.Remove(path);
                _durable.Remove(path);
            }
            else
            {
                _durable[path] = new SimulatedContents(result);
                _visible[path] = _durable[path];
            }
        }
    }

    /// <summary>Gets the visible content of a file.</summary>
    /// <param name="path">The file.</param>
    /// <returns>A copy of the content.</returns>
    public byte[] ReadAll(string path)
    {
        path = Normalize(path);
        lock (_lock)
        {
            return Find(DiskOperation.Read, path).Visible.ToArray();
        }
    }

    /// <summary>Creates an independent copy of the disk, with all files flushed.</summary>
    /// <param name="seed">The seed of the new disk.</param>
    /// <returns>The new disk.</returns>
    public SimulatedDisk Copy(ulong seed)
    {
        var copy = new SimulatedDisk(seed);
        lock (_lock)
        {
            foreach ((string path, SimulatedContents file) in _visible)
            {
                copy._visible[path] = copy._durable[path] = new SimulatedContents(file.Visible);
            }
        }

        return copy;
    }

    /// <inheritdoc/>
    public void CreateDirectory(string path) => Call(DiskOperation.Create, Normalize(path), 0);

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory)
    {
        directory = Normalize(directory);
        lock (_lock)
        {
            Call(DiskOperation.List, directory, 0);
            return [.. _visible.Keys.Where(p => DirectoryOf(p) == directory).Select(p => Path.GetFileName(p))];
        }
    }

    /// <inheritdoc/>
    public bool Exists(string path)
    {
        path = Normalize(path);
        lock (_lock)
        {
            return _visible.ContainsKey(path);
        }
    }

    /// <inheritdoc/>
    public IBlockFile Create(string path)
    {
        path = Normalize(path);
        lock (_lock)
        {
            Call(DiskOperation.Create, path, 0);
            var file = new SimulatedContents([]);
            Change(new NameChange(null, path, file));
            return new SimulatedFile(this, file, path, _starts);
        }
    }

    /// <inheritdoc/>
    public IBlockFile Open(string path, bool writable)
    {
        path = Normalize(path);
        lock (_lock)
        {
            Call(DiskOperation.Open, path, 0);
            return new SimulatedFile(this, Find(DiskOperation.Open, path), path, _starts);
        }
    }

    /// <inheritdoc/>
    public void Rename(string from, string to)
    {
        from = Normalize(from);
        to = Normalize(to);
        lock (_lock)
        {
            Call(DiskOperation.Rename, from, 0);
            Change(new NameChange(from, to, Find(DiskOperation.Rename, from)));
        }
    }

    /// <inheritdoc/>
    public void Delete(string path)
    {
        path = Normalize(path);
        lock (_lock)
        {
            Call(DiskOperation.Delete, path, 0);
            if (_visible.TryGetValue(path, out SimulatedContents? file))
            {
                Change(new NameChange(path, null, file));
            }
        }
    }

    /// <inheritdoc/>
    public void SyncDirectory(string path)
    {
        path = Normalize(path);
        lock (_lock)
        {
            Call(DiskOperation.SyncDirectory, path, 0);
            foreach (NameChange change in _pending.Where(p => p.Directory == path))
            {
                change.Apply(_durable);
            }

            _pending.RemoveAll(p => p.Directory == path);
        }
    }

    /// <inheritdoc/>
    public IDisposable Lock(string path)
    {
        path = Normalize(path);
        lock (_lock)
        {
            Call(DiskOperation.Lock, path, 0);
            if (!_locks.Add(path))
            {
                throw Error(DiskOperation.Lock, path, 0, Busy);
            }

            if (!_visible.ContainsKey(path))
            {
                Change(new NameChange(null, path, new SimulatedContents([])));
            }

            return new SimulatedLock(this, path, _starts);
        }
    }

    internal void Unlock(string path, int start)
    {
        lock (_lock)
        {
            if (start == _starts)
            {
                _locks.Remove(path);
            }
        }
    }

    internal int Read(SimulatedFile file, long offset, Span<byte> into)
    {
        lock (_lock)
        {
            Call(DiskOperation.Read, file, offset);
            return file.Contents.Read(offset, into);
        }
    }

    internal void Write(SimulatedFile file, long offset, ReadOnlySpan<byte> data)
    {
        lock (_lock)
        {
            long grows = Math.Max(0, offset + data.Length - file.Contents.Length);
            int error = Failure(DiskOperation.Write, file.Path, offset);
            error = error == 0 && grows > 0 && Bytes + grows > Capacity ? NoSpace : error;
            CheckAlive(DiskOperation.Write, file, offset);
            if (error != 0)
            {
                // A failed write may still store part of the data.
                file.Contents.Write(offset, data[..(SectorBytes * _random.Next((data.Length / SectorBytes) + 1))]);
                throw Error(DiskOperation.Write, file.Path, offset, error);
            }

            file.Contents.Write(offset, data);
        }
    }

    internal void Flush(SimulatedFile file)
    {
        lock (_lock)
        {
            int error = Failure(DiskOperation.Flush, file.Path, 0);
            CheckAlive(DiskOperation.Flush, file, 0);
            if (error != 0)
            {
                file.Contents.FailFlush(_random);
                throw Error(DiskOperation.Flush, file.Path, 0, error);
            }

            file.Contents.Flush();
        }
    }

    internal void SetLength(SimulatedFile file, long length)
    {
        lock (_lock)
        {
            Call(DiskOperation.SetLength, file, length);
            file.Contents.SetLength((int)length);
        }
    }

    // Path.Combine uses backslashes on Windows. Normalize them so that a seed gives the same result on every platform.
    private static string Normalize(string path) => path.Replace('\\', '/').TrimEnd('/');

    private static string DirectoryOf(string path) => Normalize(Path.GetDirectoryName(path) ?? "");

    private byte[] CorruptContent(byte[] content, FileCorruption corruption)
    {
        if (content.Length == 0)
        {
            return content;
        }

        // Favor the last bytes, where corruption is hardest to tell from a torn write.
        int used = Math.Max(1, content.AsSpan().LastIndexOfAnyExcept((byte)0) + 1);
        int position = _random.Next(4) switch
        {
            0 => _random.Next(content.Length),
            1 => used - 1 - _random.Next(Math.Min(used, SectorBytes)),
            _ => _random.Next(used),
        };
        if (corruption == FileCorruption.Truncated)
        {
            return content[..position];
        }

        if (corruption == FileCorruption.FlippedBit)
        {
            content[position] ^= (byte)(1 << _random.Next(8));
            return content;
        }

        int block = _random.Next(2) == 0 ? SectorBytes : 8 * SectorBytes;
        int start = position / block * block;
        content.AsSpan(start, Math.Min(block, content.Length - start)).Clear();
        return content;
    }

    private void Restart()
    {
        _starts++;
        _locks.Clear();
    }

    private void Change(NameChange change)
    {
        change.Apply(_visible);
        _pending.Add(change);
    }

    private SimulatedContents Find(DiskOperation operation, string path) =>
        _visible.TryGetValue(path, out SimulatedContents? file) ? file : throw Error(operation, path, 0, NoSuchFile);

    private void Call(DiskOperation operation, SimulatedFile file, long offset)
    {
        CheckAlive(operation, file, offset);
        Call(operation, file.Path, offset);
    }

    private void Call(DiskOperation operation, string path, long offset)
    {
        int error = Failure(operation, path, offset);
        if (error != 0)
        {
            throw Error(operation, path, offset, error);
        }
    }

    private int Failure(DiskOperation operation, string path, long offset)
    {
        long call = Calls++;
        return call == _failAt ? _failWith : Fault?.Invoke(operation, path, offset) ?? 0;
    }

    private void CheckAlive(DiskOperation operation, SimulatedFile file, long offset)
    {
        if (file.Start != _starts)
        {
            throw new LogIOException(operation, file.Path, offset, "the process that opened the file has exited");
        }
    }

    private static LogIOException Error(DiskOperation operation, string path, long offset, int error) =>
        new(operation, path, offset, Describe(error), error);

    private static string Describe(int error) =>
        error switch
        {
            NoSuchFile => "No such file or directory",
            Busy => "Resource temporarily unavailable",
            5 => "Input/output error",
            NoSpace => "No space left on device",
            _ => $"Error {error}",
        };

    // A create, rename or delete that is not durable yet. Any subset of these can survive a power failure, applied in order.
    private sealed record NameChange(string? From, string? To, SimulatedContents File)
    {
        internal string Directory => DirectoryOf(To ?? From!);

        internal void Apply(SortedDictionary<string, SimulatedContents> names)
        {
            if (From is not null && names.TryGetValue(From, out SimulatedContents? file) && file == File)
            {
                names.Remove(From);
            }

            if (To is not null)
            {
                names[To] = File;
            }
        }
    }
}

/// <summary>An open file on a <see cref="SimulatedDisk"/>. It becomes invalid when the simulated process exits.</summary>
internal sealed class SimulatedFile(SimulatedDisk disk, SimulatedContents contents, string path, int start) : IBlockFile
{
    public string Path { get; } = path;

    public long Length => Contents.Length;

    internal SimulatedContents Contents { get; } = contents;

    internal int Start { get; } = start;

    public int ReadAt(long offset, Span<byte> into) => disk.Read(this, offset, into);

    public void WriteAt(long offset, ReadOnlySpan<byte> data) => disk.Write(this, offset, data);

    public void Flush() => disk.Flush(this);

    public void SetLength(long length) => disk.SetLength(this, length);

    public void Dispose() { }
}

/// <summary>A lock on a <see cref="SimulatedDisk"/>.</summary>
internal sealed class SimulatedLock(SimulatedDisk disk, string path, int start) : IDisposable
{
    public void Dispose() => disk.Unlock(path, start);
}
