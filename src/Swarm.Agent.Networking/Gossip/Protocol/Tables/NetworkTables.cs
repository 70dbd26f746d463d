// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>The tables for a network that this member has joined. Not thread-safe.</summary>
/// <param name="time">The logical time at which this member joined the network.</param>
/// <param name="maxPacketBytes">The maximum size of a packet.</param>
internal sealed class NetworkTables(ulong time, int maxPacketBytes)
{
    /// <summary>The per-packet overhead, in bytes.</summary>
    public const int PacketOverhead = 16;

    /// <summary>The per-entry overhead, in bytes.</summary>
    public const int EntryOverhead = 8;

    private const int MaxBroadcasts = 20_000;

    private readonly SortedDictionary<string, TableEntry> _entries = new(StringComparer.Ordinal);

    /// <summary>The logical time at which this member joined the network.</summary>
    public ulong Time { get; set; } = time;

    /// <summary>Pending broadcasts of local changes, which are sent first.</summary>
    public BroadcastQueue LocalBroadcasts { get; } = new(MaxBroadcasts, maxPacketBytes - PacketOverhead - EntryOverhead);

    /// <summary>Changes from peers that are waiting to be relayed.</summary>
    public BroadcastQueue RelayedBroadcasts { get; } = new(MaxBroadcasts, maxPacketBytes - PacketOverhead - EntryOverhead);

    /// <summary>Whether a full sync has been received from a peer.</summary>
    public bool IsSynchronized { get; set; }

    /// <summary>All entries, ordered by table and key, including deleted entries.</summary>
    public IReadOnlyCollection<TableEntry> Entries => _entries.Values;

    public TableEntry? Find(string path) => _entries.GetValueOrDefault(path);

    public void Set(TableEntry entry) => _entries[entry.Path] = entry;

    /// <summary>Removes the entries that match a predicate.</summary>
    /// <returns>True if any were removed.</returns>
    public bool Remove(Func<TableEntry, bool> isMatch)
    {
        List<string> removed = [.. _entries.Values.Where(isMatch).Select(static e => e.Path)];
        removed.ForEach(path => _entries.Remove(path));
        return removed.Count > 0;
    }
}

/// <summary>An immutable table entry or tombstone.</summary>
/// <param name="Owner">The member that wrote the entry last.</param>
/// <param name="Time">The logical time of the write. Only a later write replaces the entry.</param>
/// <param name="Value">
/// The value. Tombstones keep the last value, which Docker needs to remove the container from its load balancers.
/// </param>
/// <param name="DeletedUntil">The time at which the tombstone expires, or null for a live entry.</param>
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

    /// <summary>The table and key, which together identify the entry within its network.</summary>
    public string Path => ToPath(Table, Key);

    public static string ToPath(string table, string key) => table + "/" + key;
}
