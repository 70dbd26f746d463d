// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Stores a member's log, hard state and snapshots in a directory. <see cref="Write(in Ready)"/> and <see cref="Sync"/> persist a
/// <see cref="RawNode"/>'s output, and <see cref="Open"/> recovers it at startup.
/// <para>This class starts no threads and blocks only on disk I/O. The write methods must not be called concurrently:
/// <see cref="Write(in Ready)"/>, <see cref="Sync"/>, <see cref="Append"/>, <see cref="UseSnapshot(SnapshotMetadata)"/>,
/// <see cref="DiscardSnapshot"/>, <see cref="Rotate"/>, <see cref="KeysInUse"/> and <see cref="Dispose"/>. Other members are thread-safe
/// unless noted.</para>
/// <para>Once a log write or flush fails, all further writes throw <see cref="LogIOException"/> and the member must be restarted. This is
/// safe, because only durable data is ever acknowledged to peers.</para>
/// </summary>
public sealed partial class RaftDisk : IDisposable
{
    private const int MaintenanceBytes = 1024 * 1024;
    private const int MaxPendingDeletions = 4;
    private readonly IBlockFileSystem _files;
    private readonly RaftDiskOptions _options;
    private readonly ILogCipher _cipher;
    private readonly IDisposable _lock;
    private readonly WriteAheadLog _log;
    private readonly SnapshotStore _snapshots;
    private readonly FileDeletionQueue _deletions;
    private readonly EntrySizes _sizes = new();
    private readonly List<SegmentInfo> _dropped = [];
    private ulong _marked;
    private ulong _rotateAt = ulong.MaxValue;
    private bool _hasUnused;
    private bool _dropOld;
    private bool _disposed;
    private volatile LogIOException? _failure;
    private volatile int _keepOldSnapshots;

    private RaftDisk(
        RaftDiskOptions options,
        ILogCipher cipher,
        IBlockFileSystem files,
        IDisposable directoryLock,
        LogIdentity identity,
        out RaftRecovery recovered
    )
    {
        _options = options;
        _cipher = cipher;
        _files = files;
        _lock = directoryLock;
        _keepOldSnapshots = options.KeepOldSnapshots;
        _deletions = new FileDeletionQueue(files);
        _snapshots = new SnapshotStore(files, options.Directory, cipher);
        DiskContents contents = DiskContents.Read(files, options.Directory, cipher, options.AllowLostTail);
        recovered = contents.Recovery(identity);
        if (recovered.Identity != identity)
        {
            throw new LogCorruptedException(
                options.Directory,
                0,
                $"the directory belongs to {recovered.Identity}, not {identity}",
                LogProblem.OtherMember,
                "Use a separate directory for each member."
            );
        }

        _log = contents.Log is { } log
            ? new WriteAheadLog(files, options, cipher, log)
            : new WriteAheadLog(files, options, cipher, identity, default);
        _snapshots.AddExisting(contents.Snapshots);
        Volatile.Write(ref _marked, _log.Mark.Index);
        _sizes.Put(recovered.State.Entries.Span);
        _hasUnused = true;
        try
        {
            // Delete leftovers only now that the recovered log is durable. Until then, a power failure could have lost the record that
            // supersedes the old snapshots.
            foreach (string leftover in contents.Leftovers)
            {
                files.Delete(leftover);
                _deletions.NoteRemoval();
            }

            DeleteUnused();
        }
        catch
        {
            _log.Dispose();
            throw;
        }
    }

    /// <summary>Gets the latest snapshot used by the log, or <see cref="SnapshotMetadata.None"/> if there is none.</summary>
    public SnapshotMetadata Snapshot => _snapshots.Newest?.Metadata ?? SnapshotMetadata.None;

    /// <summary>Gets the index of the last written entry, which may not be durable yet. Read this only on the writer thread.</summary>
    public ulong LastIndex => _log.LastIndex;

    /// <summary>Gets the last written hard state, which may not be durable yet. Read this only on the writer thread.</summary>
    public HardState HardState => _log.HardState;

    /// <summary>Gets the error that stopped the log, if any.</summary>
    public LogIOException? Failure => _failure;

    /// <summary>
    /// Gets or sets how many snapshots to keep besides the latest, from 0 to 100. The initial value is
    /// <see cref="RaftDiskOptions.KeepOldSnapshots"/>, and changes take effect at the next snapshot. This property is thread-safe.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">The value is less than 0 or more than 100.</exception>
    public int KeepOldSnapshots
    {
        get => _keepOldSnapshots;
        set
        {
            ArgumentOutOfRangeException.ThrowIfNegative(value);
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, RaftDiskOptions.MaxKeepOldSnapshots);
            _keepOldSnapshots = value;
        }
    }

    /// <summary>
    /// Gets the total size in bytes of all files, including those preallocated or awaiting deletion. Read this only on the writer thread.
    /// </summary>
    internal long BytesOnDisk =>
        _log.Segments.Sum(s => s.Length) + _log.Preparer.Bytes + _snapshots.GetUsage().Bytes + _deletions.Bytes + LogEnd.Size;

    /// <summary>Opens or creates a member's data directory, locks it, and verifies the entire log and the latest snapshot.</summary>
    /// <param name="options">The options. Do not change them after this call.</param>
    /// <param name="identity">The log's expected owner, or the owner to assign to a new log.</param>
    /// <param name="recovered">Receives the recovered state. The disk keeps no reference to it.</param>
    /// <returns>The opened disk, which the caller must dispose.</returns>
    /// <exception cref="ArgumentException">An option or the identity is out of range.</exception>
    /// <exception cref="LogCorruptedException">
    /// The data is corrupt, and was left unchanged. The message gives the file, offset and remedy.
    /// </exception>
    /// <exception cref="LogKeyException">The data is encrypted with a key that the cipher does not have. Nothing was changed.</exception>
    /// <exception cref="LogIOException">The disk failed, or the directory is in use.</exception>
    public static RaftDisk Open(RaftDiskOptions options, LogIdentity identity, out RaftRecovery recovered)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(identity);
        options.Validate();
        if (identity.Member == 0 || identity.Group.Length > 256)
        {
            throw new ArgumentException(
                $"{identity} is not valid: the member ID must not be 0, and the group name must be at most 256 characters.",
                nameof(identity)
            );
        }

        IBlockFileSystem files = options.FileSystem;
        files.CreateDirectory(options.Directory);
        IDisposable directoryLock = files.Lock(Path.Combine(options.Directory, FileNames.Lock));
        try
        {
            return new RaftDisk(options, options.Cipher ?? NoCipher.Instance, files, directoryLock, identity, out recovered);
        }
        catch
        {
            directoryLock.Dispose();
            throw;
        }
    }

    /// <summary>Reads and verifies a stopped member's directory without modifying it, for use by offline tools.</summary>
    /// <param name="options">The options, as for <see cref="Open"/>.</param>
    /// <returns>The state that the member would start from.</returns>
    /// <exception cref="LogCorruptedException">The data is corrupt, or there is no log.</exception>
    /// <exception cref="LogKeyException">The data is encrypted with a key that the cipher does not have.</exception>
    /// <exception cref="LogIOException">The disk failed, or the directory is in use.</exception>
    public static RaftRecovery Inspect(RaftDiskOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        string directory = options.Directory;
        IBlockFileSystem files = options.FileSystem;
        string path = Path.Combine(directory, FileNames.Lock);
        using IDisposable? directoryLock = files.Exists(path) ? files.Lock(path) : null;
        DiskContents contents = DiskContents.Read(files, directory, options.Cipher ?? NoCipher.Instance, options.AllowLostTail);
        return contents.Log is null
            ? throw new LogCorruptedException(
                directory,
                0,
                "there is no log",
                LogProblem.NoLog,
                "Specify the directory that contains a member's *.log files."
            )
            : contents.Recovery(contents.Log.Replay.Identity);
    }

    /// <summary>
    /// Writes a <see cref="Ready"/>'s snapshot, entries and hard state, in that order. A snapshot replaces the log, and its content must
    /// already have been written (see <see cref="BeginSnapshot"/>). Call <see cref="Sync"/> to make the data durable; one
    /// <see cref="Sync"/> can cover several writes.
    /// </summary>
    /// <param name="ready">The result of <see cref="RawNode.TakeReady"/>. No reference to its entries is kept.</param>
    /// <exception cref="ArgumentException">The data is inconsistent with the log. Nothing was written.</exception>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public void Write(in Ready ready)
    {
        if (ready.Snapshot is { } snapshot)
        {
            Install(snapshot, ready.Entries.Span, ready.HardState);
        }

        Write(ready.Entries.Span, ready.HardState);
    }

    /// <summary>
    /// Writes entries and then a hard state, replacing any entries at the same or a higher index. Call <see cref="Sync"/> to make the data
    /// durable.
    /// </summary>
    /// <param name="entries">Consecutive entries that overlap or directly follow the log. No reference to them is kept.</param>
    /// <param name="hardState">The new hard state, or null if unchanged.</param>
    /// <exception cref="ArgumentException">The data is inconsistent with the log. Nothing was written.</exception>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public void Write(ReadOnlySpan<LogEntry> entries, HardState? hardState)
    {
        ThrowIfStopped();
        if (entries.IsEmpty && hardState is null)
        {
            return;
        }

        _log.Check(entries, hardState, _log.LastIndex, _log.Mark.Index);
        bool done = false;
        try
        {
            _log.Write(entries, hardState);
            done = true;
        }
        catch (LogIOException e)
        {
            Stop(e);
            throw;
        }
        finally
        {
            StopUnless(done);
        }

        _sizes.Put(entries);
    }

    /// <summary>Makes all pending data durable with a single write and flush. Does nothing if there is no new data.</summary>
    /// <exception cref="LogIOException">
    /// The disk failed during this call or an earlier one. Data written since the last sync may or may not be durable.
    /// </exception>
    public void Sync()
    {
        ThrowIfStopped();
        try
        {
            _log.Sync();
            DeleteUnused();
        }
        catch (LogIOException e)
        {
            Stop(e);
            throw;
        }
    }

    /// <summary>Writes a <see cref="Ready"/> and flushes it if required (see <see cref="Ready.MustSync"/>).</summary>
    /// <param name="ready">The result of <see cref="RawNode.TakeReady"/>.</param>
    /// <exception cref="ArgumentException">The data is inconsistent with the log. Nothing was written.</exception>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public void Append(in Ready ready)
    {
        Write(ready);
        if (ready.MustSync || ready.Snapshot is not null)
        {
            Sync();
        }
    }

    /// <summary>Gets whether <see cref="Maintain"/> has work to do.</summary>
    internal bool HasPendingMaintenance => _log.Preparer.Bytes != _log.Preparer.TargetBytes || _deletions.Count > 0;

    /// <summary>
    /// Performs one maintenance step: deleting an obsolete file or preallocating up to 1 MiB of the next segment. Call this in the
    /// background, from any thread. Otherwise, writes do this work on demand and take longer.
    /// </summary>
    /// <returns>True if there is more work to do.</returns>
    /// <exception cref="LogIOException">The disk failed during this call or an earlier one.</exception>
    public bool Maintain()
    {
        ThrowIfStopped();
        try
        {
            // Delete files first: while the log grows quickly, there is always a segment to prepare.
            return _deletions.RemoveOne() || _log.Preparer.Step(MaintenanceBytes);
        }
        catch (LogIOException e)
        {
            Stop(e);
            throw;
        }
    }

    /// <summary>Closes the log, cleanly unless it has failed, and unlocks the directory.</summary>
    public void Dispose()
    {
        if (_disposed)
        {
            return;
        }

        _disposed = true;
        try
        {
            if (_failure is null)
            {
                _log.Close();
            }
        }
        catch (LogIOException e)
        {
            // All acknowledged data is durable. Only the clean shutdown marker is missing.
            Stop(e);
        }
        finally
        {
            _log.Dispose();
            _lock.Dispose();
        }
    }

    private void Mark(in SnapshotMark mark, HardState? hardState)
    {
        bool done = false;
        try
        {
            if (mark.Replaces)
            {
                _log.Install(mark, hardState);
            }
            else
            {
                _log.Write(mark);
            }

            done = true;
        }
        catch (LogIOException e)
        {
            Stop(e);
            throw;
        }
        finally
        {
            StopUnless(done);
        }

        _sizes.DropBefore(mark.KeepFrom);
        Volatile.Write(ref _marked, mark.Index);
    }

    // Call this only after a Sync: the data that replaces the old files must be durable before they are deleted.
    private void DeleteUnused()
    {
        if (!_hasUnused)
        {
            return;
        }

        _snapshots.Trim(_dropOld ? 0 : _keepOldSnapshots, _deletions);
        _hasUnused = false;
        _dropOld = false;
        ulong needed = Math.Min(_log.Mark.KeepFrom, (_snapshots.Oldest?.Metadata.Index ?? 0) + 1);
        _dropped.Clear();
        _log.DropBefore(needed, _dropped);
        foreach (SegmentInfo segment in _dropped)
        {
            _deletions.Add(segment.Path, segment.Length, segment.Keys);
        }

        _snapshots.DiscardOlder(_log.Mark.Index, _deletions);
        while (_deletions.Count > MaxPendingDeletions)
        {
            _deletions.RemoveOne();
        }
    }

    private void StopUnless(bool done)
    {
        if (!done && _failure is null)
        {
            Stop(new LogIOException(DiskOperation.Write, _options.Directory, 0, "a write was interrupted"));
        }
    }

    private void Stop(LogIOException cause) => _failure ??= cause;

    private void ThrowIfStopped()
    {
        ObjectDisposedException.ThrowIf(_disposed, this);
        if (_failure is { } cause)
        {
            throw new LogIOException(
                cause.Operation,
                cause.File,
                cause.Offset,
                $"{cause.Reason} (this error stopped the log earlier. Fix the cause, then restart the member)",
                cause.ErrorNumber,
                cause
            );
        }
    }
}

/// <summary>A cipher that does not encrypt. Only checksums and file permissions protect the records.</summary>
internal sealed class NoCipher : ILogCipher
{
    /// <summary>The singleton instance.</summary>
    public static readonly NoCipher Instance = new();

    private NoCipher() { }

    public int Overhead => 0;

    public bool HasKey(uint keyId) => keyId == 0;

    public uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated) => 0;

    public void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated) { }
}
