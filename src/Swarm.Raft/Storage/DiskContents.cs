// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>Reads and validates a data directory without modifying it.</summary>
internal sealed class DiskContents
{
    private DiskContents() { }

    /// <summary>The log, or null if none exists yet.</summary>
    internal LogRecovery? Log { get; private init; }

    /// <summary>The usable snapshots, oldest first. The member starts from the last one.</summary>
    internal List<SnapshotFile> Snapshots { get; } = [];

    /// <summary>Files that are incomplete or no longer needed.</summary>
    internal List<string> Leftovers { get; } = [];

    internal LogCorruptedException? CorruptSnapshot { get; private set; }

    internal static DiskContents Read(IBlockFileSystem files, string directory, ILogCipher cipher, bool acceptsLostEnd = false)
    {
        IReadOnlyList<string> names = files.List(directory);
        var contents = new DiskContents { Log = LogRecovery.Read(files, directory, names, cipher, acceptsLostEnd) };
        contents.Leftovers.AddRange(names.Where(FileNames.IsUnfinished).Select(n => Path.Combine(directory, n)));
        contents.Leftovers.AddRange(contents.Log?.Leftovers ?? []);
        contents.ReadSnapshots(files, directory, names, cipher);
        return contents;
    }

    /// <summary>Builds the member's initial state.</summary>
    internal RaftRecovery Recovery(LogIdentity identity)
    {
        if (Log is null)
        {
            return new RaftRecovery(identity, new RaftInitialState()) { IsNew = true, HasNoFiles = true };
        }

        LogReplay replay = Log.Replay;
        SnapshotMetadata snapshot = Snapshots.Count > 0 ? Snapshots[^1].Metadata : SnapshotMetadata.None;
        ulong keepFrom = Math.Max(Math.Min(replay.Mark.KeepFrom, snapshot.Index + 1), replay.BaseIndex + 1);
        var state = new RaftInitialState
        {
            HardState = replay.HardState,
            Snapshot = snapshot,
            Entries = replay.Entries[(int)(keepFrom - replay.BaseIndex - 1)..].ToArray(),
        };
        bool isTorn = Log.GarbageStart < Log.FileLength;
        return new RaftRecovery(replay.Identity, state)
        {
            IsNew = replay.LastIndex == 0 && replay.HardState == default,
            TruncatedFile = isTorn ? Log.Segments[^1].Path : null,
            TruncatedOffset = isTorn ? Log.End : 0,
            TruncatedBytes = Log.Tail.Bytes,
            TruncatedEntries = Log.Tail.Entries,
            CorruptSnapshot = CorruptSnapshot,
            LostTail = Log.LostTail,
        };
    }

    private void ReadSnapshots(IBlockFileSystem files, string directory, IReadOnlyList<string> names, ILogCipher cipher)
    {
        SnapshotMark mark = Log?.Replay.Mark ?? SnapshotMark.None;
        bool found = false;
        foreach (string name in names)
        {
            if (!FileNames.IsSnapshot(name, out ulong index, out ulong term))
            {
                continue;
            }

            string path = Path.Combine(directory, name);
            if (Log is null)
            {
                throw new LogCorruptedException(
                    Path.Combine(directory, FileNames.Segment(1)),
                    0,
                    $"the log is missing: the directory contains snapshot {name} but no segments"
                );
            }

            bool isMarked = index == mark.Index && term == mark.Term;
            found |= isMarked;
            if (isMarked || IsUsable(index, term, mark))
            {
                Add(files, path, isMarked, index, term, cipher);
            }
            else
            {
                Leftovers.Add(path);
            }
        }

        string missing = Path.Combine(directory, FileNames.Snapshot(mark.Index, mark.Term));
        if (mark.Index > 0 && !found)
        {
            CorruptSnapshot = new LogCorruptedException(missing, 0, "this snapshot is missing, but the log depends on it");
        }

        if (CorruptSnapshot is not null && Snapshots.Count == 0)
        {
            throw CorruptSnapshot;
        }
    }

    // An older snapshot is still usable if the log contains all entries after it.
    private bool IsUsable(ulong index, ulong term, in SnapshotMark mark)
    {
        LogReplay replay = Log!.Replay;
        if (index >= mark.Index || index < replay.BaseIndex)
        {
            return false;
        }

        ulong knownTerm = replay.TermOf(index);
        return knownTerm == 0 || knownTerm == term;
    }

    private void Add(IBlockFileSystem files, string path, bool isMarked, ulong index, ulong term, ILogCipher cipher)
    {
        try
        {
            using var reader = new SnapshotReadStream(files.Open(path, writable: false), cipher);
            if (reader.Metadata.Index != index || reader.Metadata.Term != term)
            {
                throw new LogCorruptedException(
                    path,
                    FileHeader.Size,
                    $"the file contains snapshot {reader.Metadata}, which does not match its file name"
                );
            }

            reader.Verify();
            Snapshots.Add(new SnapshotFile(reader.Metadata, path, reader.FileLength, reader.KeyId));
        }
        catch (LogCorruptedException e)
        {
            if (isMarked)
            {
                CorruptSnapshot = e;
            }
            else
            {
                Leftovers.Add(path);
            }
        }
    }
}
