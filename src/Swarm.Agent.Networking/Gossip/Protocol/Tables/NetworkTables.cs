// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>The tables of one network to which this member belongs. Not thread-safe.</summary>
/// <param name="time">The logical time at which this member joined the network.</param>
/// <param name="maxPacketBytes">The maximum size of a packet.</param>
internal sealed class NetworkTables(ulong time, int maxPacketBytes)
{
    /// <summary>The bytes that a packet with entries needs for itself.</summary>
    public const int PacketOverhead = 16;

    /// <summary>The bytes that a packet needs for each entry.</summary>
    public const int EntryOverhead = 8;

    private const int MaxNews = 20_000;

    private readonly SortedDictionary<string, TableEntry> _entries = new(StringComparer.Ordinal);

    /// <summary>The logical time at which this member joined the network.</summary>
    public ulong Time { get; set; } = time;

    /// <summary>Changes of this member's own entries. They are sent first.</summary>
    public BroadcastQueue OwnNews { get; } = new(MaxNews, maxPacketBytes - PacketOverhead - EntryOverhead);

    /// <summary>Changes of other members, which this member passes on.</summary>
    public BroadcastQueue OtherNews { get; } = new(MaxNews, maxPacketBytes - PacketOverhead - EntryOverhead);

    /// <summary>Whether the member has received all entries from another member.</summary>
    public bool IsSynchronized { get; set; }

    /// <summary>All entries, ordered by table and key, including deleted entries.</summary>
    public IReadOnlyCollection<TableEntry> Entries => _entries.Values;

    public TableEntry? Find(string path) => _entries.GetValueOrDefault(path);

    public void Set(TableEntry entry) => _entries[entry.Path] = entry;

    /// <summary>Removes entries.</summary>
    /// <returns>Whether there were any.</returns>
    public bool Remove(Func<TableEntry, bool> isMatch)
    {
        List<string> removed = [.. _entries.Values.Where(isMatch).Select(static e => e.Path)];
        removed.ForEach(path => _entries.Remove(path));
        return removed.Count > 0;
    }
}

/// <summary>A stored entry of a table, or the mark that it was deleted. Immutable.</summary>
/// <param name="Owner">The member that wrote the entry last.</param>
/// <param name="Time">The logical time of the write. Only a later write replaces the entry.</param>
/// <param name="Value">
/// The content. A deleted entry keeps its last content: Docker Engines need it to remove the container from their balancers.
/// </param>
/// <param name="DeletedUntil">For a deleted entry: how long it must be remembered. Otherwise null.</param>
internal sealed record TableEntry(
    string Table,
    string Key,
    string Owner,
    ulong Time,
    ReadOnlyMemory<byte> Value,
    DateTimeOffset? DeletedUntil = null
)
{
    /// <summary>Whether the entry was sent as an update.</summary>
    public bool IsUpdate { get; init; }

    /// <summary>The place of the entry in its network.</summary>
    public string Path => ToPath(Table, Key);

    public static string ToPath(string table, string key) => table + "/" + key;
}
