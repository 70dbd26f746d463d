// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Text;
using Swarm.Raft.Internal;
using Swarm.Raft.Storage;

namespace Swarm.Raft.Hosting;

/// <summary>
/// Identifies the directory of a member. The record is durable before another member receives it. So a member with an empty directory is
/// never mistaken for its predecessor.
/// </summary>
/// <param name="Directory">A random number, made when the directory was empty.</param>
internal sealed record DirectoryRecord(ulong Directory)
{
    private const string FileName = "member";
    private const uint Magic = 0x4d424d52; // "RMBM"
    private const byte Version = 1;

    /// <summary>
    /// Gets the id of the history to which the log belongs. 0 for a log without a record, and before a list of first members
    /// is known.
    /// </summary>
    internal ulong History { get; init; }

    /// <summary>Gets the id in the Raft group; 0 if this member has not started yet.</summary>
    internal ulong Id { get; init; }

    /// <summary>Gets the first members of the group, by configured id. Empty if this member joined later.</summary>
    internal ImmutableSortedDictionary<ulong, FirstMember> First { get; init; } = ImmutableSortedDictionary<ulong, FirstMember>.Empty;

    /// <summary>
    /// Gets whether this member has seen a group before it started. Then it never takes part in the first start of another group, also if
    /// nobody else responds later.
    /// </summary>
    internal bool KnowsGroup { get; init; }

    /// <summary>Returns whether this directory belongs to one of the first members.</summary>
    internal bool IsFirst(ulong configuredId) => IsFirst(configuredId, Directory);

    /// <summary>Returns whether the list of first members contains a directory.</summary>
    internal bool IsFirst(ulong configuredId, ulong directory) =>
        First.TryGetValue(configuredId, out FirstMember member) && member.Directory == directory;

    /// <summary>Opens the directory of a member. If it is damaged and the group has other members, its files are moved aside first.</summary>
    /// <param name="options">The options of the log.</param>
    /// <param name="identity">The group, and the id in the options of the member.</param>
    /// <param name="hasOthers">Whether the options name other members.</param>
    /// <param name="onDamage">Receives the damage, and the directory with the old files.</param>
    /// <returns>The log, its content, and the identity of the directory. This is null if the member must start as if it was empty.</returns>
    /// <exception cref="LogCorruptedException">The directory is damaged, and no other member can repair it.</exception>
    internal static (RaftDisk Disk, RaftRecovery Found, DirectoryRecord? Record) Open(
        RaftDiskOptions options,
        LogIdentity identity,
        bool hasOthers,
        Action<LogCorruptedException, string> onDamage
    )
    {
        try
        {
            return Open(options, identity, hasOthers);
        }
        catch (LogCorruptedException damage) when (damage.CanRepair && hasOthers)
        {
            onDamage(damage, MoveAside(options, identity, damage));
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

    private static string MoveAside(RaftDiskOptions options, LogIdentity identity, LogCorruptedException damage)
    {
        IBlockFileSystem files = options.FileSystem;
        string path = Path.Combine(options.Directory, FileName);
        string reason = $"{damage.File}: {damage.Finding}";
        var old = new OldLog(files, options.Directory, subdirectory: "");
        old.Copy(path);
        if (damage.File != path && KnowsItsId(files, options.Directory))
        {
            old.Replace(options, identity, reason);
            return old.Path;
        }

        // The member returns as a new one.
        old.Move(options.Directory, reason);
        files.Delete(path);
        files.SyncDirectory(options.Directory);
        old.Clear(options.Directory);
        return old.Path;
    }

    private static bool KnowsItsId(IBlockFileSystem files, string directory)
    {
        try
        {
            return Read(files, directory) is { Id: not 0 };
        }
        catch (LogCorruptedException)
        {
            return false;
        }
    }

    private static DirectoryRecord? Find(IBlockFileSystem files, string directory, RaftRecovery found, ulong configuredId, bool hasOthers)
    {
        DirectoryRecord? record = Read(files, directory);

        // The first log has the term 1. A member starts only after its record has an id.
        bool hasStarted = found.State.HardState is { Term: > 1 } or { IsRepairing: true };
        if (hasOthers && hasStarted && record is null or { Id: 0 })
        {
            throw new LogCorruptedException(Path.Combine(directory, FileName), 0, "this file is missing, or older than the log");
        }

        if (record is null)
        {
            // The only member of a new group writes its log first, and can crash before it writes the record.
            return found.IsNew ? null : new DirectoryRecord(0) { Id = configuredId };
        }

        // The log was written before the member started. So an empty log was lost, and the member may have voted.
        bool isLogLost = record.Id != 0 && found.IsNew && (found.HasNoFiles || record.IsFirst(configuredId));
        return isLogLost ? null : record;
    }

    /// <summary>
    /// Writes the record of a new member. If it is one of the first members and can start now, this method first writes the log with which
    /// all of them start.
    /// </summary>
    /// <returns>The state with which the member starts.</returns>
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
                $"it contains the log of another member than {Id}",
                LogProblem.OtherMember,
                "Delete the directory, then start this program again."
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
            from.End();
            return sum == Crc32C.Append(Crc32C.Start, encoded.Span) ? Decode(encoded) : throw new FormatException("its checksum is wrong");
        }
        catch (FormatException e)
        {
            throw new LogCorruptedException(path, 0, e.Message.TrimEnd('.'), innerException: e);
        }
    }

    /// <summary>Replaces the record. It is durable on return.</summary>
    /// <exception cref="LogIOException">The disk failed.</exception>
    internal void Write(IBlockFileSystem files, string directory)
    {
        byte[] encoded = Encode();
        byte[] content = new byte[4 + encoded.Length + 4];
        var to = new SpanWriter(content);
        to.WriteUInt32((uint)encoded.Length);
        to.WriteBytes(encoded);
        to.WriteUInt32(Crc32C.Append(Crc32C.Start, encoded));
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
        to.Write(KnowsGroup);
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

    /// <exception cref="FormatException">The data is not a record of this version.</exception>
    internal static DirectoryRecord Decode(ReadOnlyMemory<byte> data)
    {
        var from = new LittleEndianReader(data);
        if (from.ReadUInt32() != Magic || from.ReadByte() != Version)
        {
            throw new FormatException("it was written by another version of this program");
        }

        var record = new DirectoryRecord(from.ReadUInt64())
        {
            History = from.ReadUInt64(),
            Id = from.ReadUInt64(),
            KnowsGroup = from.ReadByte() != 0,
        };
        var first = ImmutableSortedDictionary.CreateBuilder<ulong, FirstMember>();
        for (int i = from.ReadCount(20); i > 0; i--)
        {
            ulong id = from.ReadUInt64();
            first[id] = new FirstMember(from.ReadUInt64(), Encoding.UTF8.GetString(from.ReadBytes().Span));
        }

        from.End();
        return record with { First = first.ToImmutable() };
    }
}

/// <summary>One of the first members of a group.</summary>
internal readonly record struct FirstMember(ulong Directory, string Address);
