// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>An immutable table entry that its owner gossips to all members of a network.</summary>
/// <param name="NetworkId">The network ID.</param>
/// <param name="Table">The name of the table, for example <see cref="OverlayPeerRecord.Table"/>.</param>
/// <param name="Key">
/// The entry's key, which must be unique across the cluster, so use a random value or hash. Docker uses the endpoint ID.
/// </param>
/// <param name="Value">The content.</param>
internal sealed record GossipEntry(string NetworkId, string Table, string Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>The name of the owning member. Not used for local entries.</summary>
    public string Owner { get; init; } = "";

    /// <summary>
    /// Whether to send the entry as an update. Docker stops routing new connections to an endpoint only on an update with
    /// <see cref="ServiceEndpointRecord.IsDisabled"/> set, and treats any other entry as new. The default is false.
    /// </summary>
    public bool IsUpdate { get; init; }
}
