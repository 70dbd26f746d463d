// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Text;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Identifies a member's data directory. The record is persisted before it is shared, so a member with an empty directory is never mistaken
/// for its predecessor.
/// </summary>
/// <param name="Directory">A random number, generated when the directory is initialized.</param>
internal sealed record DirectoryRecord(ulong Directory)
{
    private const string FileName = "member";
    private const uint Magic = 0x4d424d52; // "RMBM"
    private const byte Version = 1;

    /// <summary>
    /// Gets the id of the history that the log belongs to, or 0 if the log has no record or the initial members are not yet known.
    /// </summary>
    internal ulong History { get; init; }

    /// <summary>Gets the member's Raft id, or 0 if it has not started yet.</summary>
    internal ulong Id { get; init; }

    /// <summary>Gets the group's initial members by configured id, or an empty map if this member joined later.</summary>
    internal ImmutableSortedDictionary<ulong, FirstMember> First { get; init; } = ImmutableSortedDictionary<ulong, FirstMember>.Empty;

    /// <summary>
    /// Gets whether this member saw an existing group before starting. If so, it never bootstraps another, even if that group stops
    /// responding.
    /// </summary>
    internal bool HasSeenGroup { get; init; }

    /// <summary>Returns whether this directory belongs to an initial member.</summary>
    internal bool IsFirst(ulong configuredId) => IsFirst(configuredId, Directory);

    /// <summary>Returns whether the given directory belongs to an initial member.</summary>
    internal bool IsFirst(ulong configuredId, ulong directory) =>
        First.TryGetValue(configuredId, out FirstMember member) && member.Directory == directory;

    /// <summary>
    /// Opens a member's data directory. If it is corrupt and the group has other members, its files are moved aside first.
    /// </summary>
    /// <param name="options">The log options.</param>
    /// <param name="identity">The group and the member's configured id.</param>
    /// <param name="hasOthers">Whether other members are configured.</param>
    /// <param name="onCorruption">Called with the corruption error and the directory that the old files were moved to.</param>
    /// <returns>The log, its contents and the directory record. The record is null if the directory must be treated as empty.</returns>
    /// <exception cref="LogCorruptedException">The directory is corrupt and cannot be repaired from another member.</exception>
    internal static (RaftDisk Disk, RaftRecovery Found, DirectoryRecord? Record) Open(
        RaftDiskOptions options,
        LogIdentity identity,
        bool hasOthers,
        Action<LogCorruptedException, string> onCorruption
    )
    {
        try
        {
            return Open(options, identity, hasOthers);
        }
        catch (LogCorruptedException corruption) when (corruption.CanRepair && hasOthers)
        {
            onCorruption(corruption, MoveAside(options, identity, corruption));
            return Open(options, identity, hasOthers);
        }
    }

    private static (RaftDisk, RaftRecovery, DirectoryRecord?) Open(RaftDiskOptions options, LogIdentity identity, bool hasOthers)
    {
        RaftDisk disk = RaftDisk.Open(options, identity, out RaftRecovery found);
        try
        {
            return (disk, found, Find(options.FileSystem, options.Directory, found, identity.Member, hasOthers));
        }
        catch (IOException)
        {
            disk.Dispose();
            throw;
        }
    }

    private static string MoveAside(RaftDiskOptions options, LogIdentity identity, LogCorruptedException corruption)
    {
        IBlockFileSystem files = options.FileSystem;
        string path = Path.Combine(options.Directory, FileName);
        string reason = $"{corruption.File}: {corruption.Detail}";
        var old = new LogArchive(files, options.Directory, subdirectory: "");
        old.Copy(path);
        if (corruption.File != path && HasStoredId(files, options.Directory))
        {
            old.Replace(options, identity, reason);
            return old.Path;
        }

        // The member will rejoin with a new id.
        old.Move(options.Directory, reason);
        files.Delete(path);
        files.SyncDirectory(options.Directory);
        old.Clear(options.Directory);
        return old.Path;
    }

    private static bool HasStoredId(IBlockFileSystem files, string directory)
    {
        try
        {
            return Read(files, directory) is { } record && record.Id != 0;
        }
        catch (LogCorruptedException)
        {
            return false;
        }
    }

    private static DirectoryRecord? Find(IBlockFileSystem files, string directory, RaftRecovery found, ulong configuredId, bool hasOthers)
    {
        DirectoryRecord? record = Read(files, directory);

        // The bootstrap log is at term 1, and a member never starts before its record has an id.
        bool hasStarted = found.State.HardState.Term > 1 || found.State.HardState.IsRepairing;
        if (hasOthers && hasStarted && (record is null || record.Id == 0))
        {
            throw new LogCorruptedException(Path.Combine(directory, FileName), 0, "this file is missing or older than the log");
        }

        if (record is null)
        {
            // The only member of a new group writes its log first, and can crash before it writes the record.
            return found.IsNew ? null : new DirectoryRecord(0) { Id = configuredId };
        }

        // The log is written before the member starts, so an empty log means data loss, possibly including a vote.
        bool isLogLost = record.Id != 0 && found.IsNew && (found.HasNoFiles || record.IsFirst(configuredId));
        return isLogLost ? null : record;
    }

    /// <summary>Writes a new member's record. For an initial member that is ready to start, writes the bootstrap log first.</summary>
    /// <returns>The member's initial state.</returns>
    /// <exception cref="LogIOException">The disk failed.</exception>
    internal RaftInitialState Save(IBlockFileSystem files, string directory, RaftDisk disk, ulong configuredId)
    {
        var initial = new RaftInitialState();
        if (Id != 0 && IsFirst(configuredId))
        {
            initial = RaftInitialState.Bootstrap([
                .. First.Select(static m => new ConfChange(ConfChangeType.AddNode, m.Key, Encoding.UTF8.GetBytes(m.Value.Address))),
            ]);
            disk.Append(
                new Ready
                {
                    Entries = initial.Entries,
                    HardState = initial.HardState,
                    MustSync = true,
                }
            );
        }
        else if (Id != 0 && Id != configuredId && disk.LastIndex > 0)
        {
            throw new LogCorruptedException(
                directory,
                0,
                $"it contains the log of a member other than {Id}",
                LogProblem.OtherMember,
                "Delete the directory, then restart this application."
            );
        }

        Write(files, directory);
        return initial;
    }

    private static DirectoryRecord? Read(IBlockFileSystem files, string directory)
    {
        string path = Path.Combine(directory, FileName);
        if (!files.Exists(path))
        {
            return null;
        }

        using IBlockFile file = files.Open(path, writable: false);
        byte[] content = new byte[file.Length];
        int read = file.ReadAt(0, content);
        try
        {
            var from = new LittleEndianReader(content.AsMemory(0, read));
            ReadOnlyMemory<byte> encoded = from.ReadBytes();
            uint sum = from.ReadUInt32();
            from.EnsureConsumed();
            return sum == Crc32C.Append(Crc32C.Start, encoded.Span)
                ? Decode(encoded)
                : throw new FormatException("its checksum does not match");
        }
        catch (FormatException e)
        {
            throw new LogCorruptedException(path, 0, e.Message.TrimEnd('.'), innerException: e);
        }
    }

    /// <summary>Durably replaces the record.</summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    internal void Write(IBlockFileSystem files, string directory)
    {
        byte[] encoded = Encode();
        byte[] content = new byte[4 + encoded.Length + 4];
        BinaryPrimitives.WriteInt32LittleEndian(content, encoded.Length);
        encoded.CopyTo(content, 4);
        BinaryPrimitives.WriteUInt32LittleEndian(content.AsSpan(4 + encoded.Length), Crc32C.Append(Crc32C.Start, encoded));
        string path = Path.Combine(directory, FileName);
        using (IBlockFile file = files.Create(path + ".tmp"))
        {
            file.WriteAt(0, content);
            file.Flush();
        }

        files.Rename(path + ".tmp", path);
        files.SyncDirectory(directory);
    }

    internal byte[] Encode()
    {
        using var bytes = new MemoryStream();
        using var to = new BinaryWriter(bytes);
        to.Write(Magic);
        to.Write(Version);
        to.Write(Directory);
        to.Write(History);
        to.Write(Id);
        to.Write(HasSeenGroup);
        to.Write(First.Count);
        foreach ((ulong id, FirstMember member) in First)
        {
            to.Write(id);
            to.Write(member.Directory);
            byte[] address = Encoding.UTF8.GetBytes(member.Address);
            to.Write(address.Length);
            to.Write(address);
        }

        return bytes.ToArray();
    }

    /// <exception cref="FormatException">The data is malformed or has an unsupported version.</exception>
    internal static DirectoryRecord Decode(ReadOnlyMemory<byte> data)
    {
        var from = new LittleEndianReader(data);
        if (from.ReadUInt32() != Magic || from.ReadByte() != Version)
        {
            throw new FormatException("it was written by a different version of this application");
        }

        var record = new DirectoryRecord(from.ReadUInt64())
        {
            History = from.ReadUInt64(),
            Id = from.ReadUInt64(),
            HasSeenGroup = from.ReadByte() != 0,
        };
        var first = ImmutableSortedDictionary.CreateBuilder<ulong, FirstMember>();
        for (int i = from.ReadCount(20); i > 0; i--)
        {
            ulong id = from.ReadUInt64();
            first[id] = new FirstMember(from.ReadUInt64(), Encoding.UTF8.GetString(from.ReadBytes().Span));
        }

        from.EnsureConsumed();
        return record with { First = first.ToImmutable() };
    }
}

/// <summary>One of a group's initial members.</summary>
internal readonly record struct FirstMember(ulong Directory, string Address);
