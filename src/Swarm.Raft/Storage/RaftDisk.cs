// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>
/// Stores the log, the hard state and the snapshots of a member in a directory. <see cref="Write(in Ready)"/> and <see cref="Sync"/> write
/// the work of a <see cref="RawNode"/>. <see cref="Open"/> returns the state for the next start.
/// <para>This class has no thread, and waits only for the disk. Only one thread at a time can call the methods that write:
/// <see cref="Write(in Ready)"/>, <see cref="Sync"/>, <see cref="Append"/>, <see cref="UseSnapshot(SnapshotMetadata)"/>,
/// <see cref="DiscardSnapshot"/>, <see cref="Rotate"/>, <see cref="KeysInUse"/> and <see cref="Dispose"/>. All other members are
/// thread-safe.</para>
/// <para>After a failed write or flush of the log, all methods that write throw <see cref="LogIOException"/> permanently. Stop the member
/// then, and start it again. Data that was not reported as durable was promised to no other member.</para>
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
        DiskContents contents = DiskContents.Read(files, options.Directory, cipher, options.AcceptsLostEnd);
        recovered = contents.Recovery(identity);
        if (recovered.Identity != identity)
        {
            throw new LogCorruptedException(
                options.Directory,
                0,
                $"it is the directory of {recovered.Identity}, not of {identity}",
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
            // The data that was read is durable only now. Before, the log still needed the old snapshots: the record that replaces them
            // could have been lost in a power failure.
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

    /// <summary>Gets the latest snapshot that the log uses; <see cref="SnapshotMetadata.None"/> if there is none.</summary>
    public SnapshotMetadata Snapshot => _snapshots.Newest?.Metadata ?? SnapshotMetadata.None;

    /// <summary>Gets the last written entry, durable or not. Only the thread that writes can read this property.</summary>
    public ulong LastIndex => _log.LastIndex;

    /// <summary>Gets the last written hard state, durable or not. Only the thread that writes can read this property.</summary>
    public HardState HardState => _log.HardState;

    /// <summary>Gets the error that stopped the log; null if there was none.</summary>
    public LogIOException? Failure => _failure;

    /// <summary>
    /// Gets or sets the number of old snapshots to keep, in addition to the latest one: 0 to 100. The initial value is
    /// <see cref="RaftDiskOptions.KeepOldSnapshots"/>. A new value is used from the next snapshot on. Thread-safe.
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
    /// Gets the size of all files in bytes, including prepared files and files that will be deleted soon. Only the thread that writes can
    /// read this property.
    /// </summary>
    internal long BytesOnDisk =>
        _log.Segments.Sum(s => s.Length) + _log.Preparer.Bytes + _snapshots.GetUsage().Bytes + _deletions.Bytes + LogEnd.Size;

    /// <summary>
    /// Opens or creates the directory of a member, and locks it. Reads and checks the complete log and the latest snapshot.
    /// </summary>
    /// <param name="options">The options. Do not change them after this call.</param>
    /// <param name="identity">The expected owner of the log. A new log gets this owner.</param>
    /// <param name="recovered">The content of the directory. The disk keeps no reference to it.</param>
    /// <returns>The disk. Dispose it after use.</returns>
    /// <exception cref="ArgumentException">An option or the identity is out of range.</exception>
    /// <exception cref="LogCorruptedException">The data is damaged. The message contains the file, the offset and what to do. Nothing was
    /// changed.</exception>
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
                $"{identity} is not valid: the member must not be 0, and the group can have at most 256 characters.",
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

    /// <summary>Reads and checks the directory of a stopped member. It changes nothing. This method is for tools.</summary>
    /// <param name="options">The options, as for <see cref="Open"/>.</param>
    /// <returns>The state with which the member would start.</returns>
    /// <exception cref="LogCorruptedException">The data is damaged, or there is no log.</exception>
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
        DiskContents contents = DiskContents.Read(files, directory, options.Cipher ?? NoCipher.Instance, options.AcceptsLostEnd);
        return contents.Log is null
            ? throw new LogCorruptedException(
                directory,
                0,
                "there is no log",
                LogProblem.NoLog,
                "Use the directory that contains the *.log files of a member."
            )
            : contents.Recovery(contents.Log.Replay.Identity);
    }

    /// <summary>
    /// Writes the data of a <see cref="Ready"/> in the right order: a snapshot from the leader, the entries, the hard state. A snapshot
    /// replaces the log. Before this call, it must be complete (<see cref="BeginSnapshot"/>). The data is durable after <see cref="Sync"/>.
    /// You can write several times before one <see cref="Sync"/>.
    /// </summary>
    /// <param name="ready">The result of <see cref="RawNode.TakeReady"/>. Its entries are not kept.</param>
    /// <exception cref="ArgumentException">The data does not match the log. Nothing was written.</exception>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
    public void Write(in Ready ready)
    {
        if (ready.Snapshot is { } snapshot)
        {
            Install(snapshot, ready.Entries.Span, ready.HardState);
        }

        Write(ready.Entries.Span, ready.HardState);
    }

    /// <summary>
    /// Writes entries, and then a hard state. The entries replace all old entries with the same or a higher index. The data is durable
    /// after <see cref="Sync"/>.
    /// </summary>
    /// <param name="entries">The entries, in order and without gaps. The first one can be at most the entry after the end of the log. They
    /// are not kept.</param>
    /// <param name="hardState">The new hard state. Null: no change.</param>
    /// <exception cref="ArgumentException">The data does not match the log. Nothing was written.</exception>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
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

    /// <summary>
    /// Makes all written data durable, with one write and one flush for any amount of data. Does nothing if there is no new data.
    /// </summary>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier. The data since the last call may be durable or
    /// not.</exception>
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

    /// <summary>
    /// Writes the data of a <see cref="Ready"/>. On return it is durable, if this is necessary (<see cref="Ready.MustSync"/>).
    /// </summary>
    /// <param name="ready">The result of <see cref="RawNode.TakeReady"/>.</param>
    /// <exception cref="ArgumentException">The data does not match the log. Nothing was written.</exception>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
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
    /// Does a small amount of maintenance: it deletes one unnecessary file, or prepares up to 1 MiB of the next segment. Call this method
    /// from any thread when there is time. Without these calls, the methods that write do this work when it is necessary. Then they take
    /// longer.
    /// </summary>
    /// <returns>True if there is more work to do.</returns>
    /// <exception cref="LogIOException">The disk failed, in this call or earlier.</exception>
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

    /// <summary>Closes the log, if no error stopped it, and unlocks the directory.</summary>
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
            // All acknowledged data is durable. Only the record that marks a normal end is missing.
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
                $"{cause.Reason} (this error stopped the log earlier. Remove the cause, then start the member again)",
                cause.ErrorNumber,
                cause
            );
        }
    }
}

/// <summary>A cipher that does not encrypt. Only checksums and file permissions protect the records.</summary>
internal sealed class NoCipher : ILogCipher
{
    /// <summary>The only instance. It has no state.</summary>
    public static readonly NoCipher Instance = new();

    private NoCipher() { }

    public int Overhead => 0;

    public bool HasKey(uint keyId) => keyId == 0;

    public uint Encrypt(Span<byte> text, ReadOnlySpan<byte> associated) => 0;

    public void Decrypt(uint keyId, Span<byte> text, ReadOnlySpan<byte> associated) { }
}
