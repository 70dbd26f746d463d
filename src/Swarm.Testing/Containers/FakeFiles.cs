// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Formats.Tar;
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>The files of one fake container or volume, by absolute path within it. Thread-safe.</summary>
internal sealed class FakeFiles
{
    public ConcurrentDictionary<string, byte[]> Contents { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the modes, empty directories and links, which <see cref="Contents"/> cannot express.</summary>
    public ConcurrentDictionary<string, TaskFile> Metadata { get; } = new(StringComparer.Ordinal);

    /// <summary>Gets the entry that deletes a path, which is a device as in overlayfs.</summary>
    public static TarEntry CreateDeletion(string name) =>
        new GnuTarEntry(TarEntryType.CharacterDevice, name) { ModificationTime = DateTimeOffset.UnixEpoch };

    public void Clear()
    {
        Contents.Clear();
        Metadata.Clear();
    }

    /// <summary>Replaces everything below a directory with a volume's files.</summary>
    public void Replace(string directory, FakeFiles volume)
    {
        foreach (
            string path in Contents.Keys.Union(Metadata.Keys).Where(path => path.StartsWith(directory + "/", StringComparison.Ordinal))
        )
        {
            Contents.TryRemove(path, out _);
            Metadata.TryRemove(path, out _);
        }

        foreach (TarEntry entry in volume.ToEntries())
        {
            entry.Name = $"{directory}/{entry.Name}";
            Apply(entry);
        }
    }

    /// <summary>Gets all files as tar entries, ordered by path.</summary>
    public List<TarEntry> ToEntries()
    {
        var entries = new SortedDictionary<string, TarEntry>(StringComparer.Ordinal);
        foreach ((string path, TaskFile file) in Metadata.Where(static entry => entry.Value.Kind != TaskFileKind.File))
        {
            TarEntryType other = file.LinkTarget is null ? TarEntryType.Fifo : TarEntryType.SymbolicLink;
            entries[path] = CreateEntry(file.Kind == TaskFileKind.Directory ? TarEntryType.Directory : other, path, file);
        }

        foreach ((string path, byte[] content) in Contents)
        {
            entries[path] = CreateEntry(TarEntryType.RegularFile, path, Metadata.GetValueOrDefault(path) ?? new TaskFile(path));
            entries[path].DataStream = new MemoryStream(content);
        }

        return [.. entries.Values];
    }

    public void Apply(TarEntry entry)
    {
        string path = ToPath(entry.Name);
        Contents.TryRemove(path, out _);
        Metadata.TryRemove(path, out _);
        TaskFileKind kind = TaskFileKind.File;
        switch (entry.EntryType)
        {
            case TarEntryType.RegularFile or TarEntryType.V7RegularFile:
                byte[] content = new byte[entry.Length];
                entry.DataStream?.ReadExactly(content);
                Contents[path] = content;
                break;
            case TarEntryType.HardLink:
                Contents[path] = Contents.GetValueOrDefault(ToPath(entry.LinkName)) ?? [];
                break;
            case TarEntryType.Directory:
                kind = TaskFileKind.Directory;
                break;
            case TarEntryType.SymbolicLink or TarEntryType.Fifo:
                kind = TaskFileKind.Other;
                break;
            default:
                return;
        }

        Metadata[path] = new TaskFile(path)
        {
            Kind = kind,
            Mode = entry.Mode,
            ModifiedAt = entry.ModificationTime > DateTimeOffset.UnixEpoch ? entry.ModificationTime : null,
            LinkTarget = entry.EntryType == TarEntryType.SymbolicLink ? entry.LinkName : null,
        };
    }

    private static string ToPath(string name) =>
        string.Concat(name.Split('/').Where(static n => n is not ("" or ".")).Select(static n => $"/{n}"));

    // The GNU format has no field that differs between processes.
    private static GnuTarEntry CreateEntry(TarEntryType type, string path, TaskFile file)
    {
        var entry = new GnuTarEntry(type, $"./{path.TrimStart('/')}")
        {
            Mode = file.Mode,
            ModificationTime = file.ModifiedAt ?? DateTimeOffset.UnixEpoch,
        };
        if (type == TarEntryType.SymbolicLink)
        {
            entry.LinkName = file.LinkTarget!;
        }

        return entry;
    }
}
