// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Gossip;

/// <summary>A stored entry of a table, or the mark that it was deleted. Immutable.</summary>
/// <param name="Table">The table.</param>
/// <param name="Key">The key.</param>
/// <param name="Owner">The member that wrote the entry last.</param>
/// <param name="Time">The logical time of the write. Only a later write replaces the entry.</param>
/// <param name="Value">
/// The content. A deleted entry keeps its last content: Docker Engines need it to remove the container from their balancers.
/// </param>
/// <param name="DeletedUntil">For a deleted entry: how long it must be remembered. Otherwise null.</param>
internal sealed record TableEntry(
    string Table, string Key, string Owner, ulong Time, ReadOnlyMemory<byte> Value, DateTimeOffset? DeletedUntil = null)
{
    /// <summary>Whether the entry was sent as an update.</summary>
    public bool IsUpdate { get; init; }

    /// <summary>The place of the entry in its network.</summary>
    public string Path => ToPath(Table, Key);

    public static string ToPath(string table, string key) => table + "/" + key;
}
