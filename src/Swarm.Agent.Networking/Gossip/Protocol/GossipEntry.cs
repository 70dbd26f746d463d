// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>An entry of a table in a network. The owner sends it to all members of the network. Immutable.</summary>
/// <param name="NetworkId">The id of the network.</param>
/// <param name="Table">The name of the table, for example <see cref="OverlayPeerRecord.Table"/>.</param>
/// <param name="Key">
/// The key in the table. Docker Engines use the id of an endpoint. Keys are unique in the cluster: use random or hashed keys.
/// </param>
/// <param name="Value">The content.</param>
internal sealed record GossipEntry(string NetworkId, string Table, string Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>The name of the member that owns the entry. Not used for the member's own entries.</summary>
    public string Owner { get; init; } = "";

    /// <summary>
    /// Whether the entry is sent as an update. Docker Engines stop new connections to an endpoint only after an update with
    /// <see cref="ServiceEndpointRecord.IsDisabled"/>. They use all other entries like new ones. Default: false.
    /// </summary>
    public bool IsUpdate { get; init; }
}
