// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Net;
using Swarm.Networking.Ipsec;

namespace Swarm.Agent.Networking;

/// <summary>Immutable node settings that affect networking.</summary>
/// <param name="NodeId">The node ID.</param>
/// <param name="Owner">The owner name that tags the node's kernel objects.</param>
/// <param name="Address">The node's data path address.</param>
/// <param name="Uplinks">The address range for links between the host and its overlay networks.</param>
internal sealed record NodeSettings(string NodeId, string Owner, IPAddress Address, IPNetwork Uplinks)
{
    /// <summary>The VXLAN UDP port.</summary>
    public ushort TunnelPort { get; init; } = 4789;

    /// <summary>The MTU, in bytes, of the link that has <see cref="Address"/>.</summary>
    public int LinkMtu { get; init; } = 1500;

    /// <summary>The keys for encrypted networks, with the active encryption key first.</summary>
    public IReadOnlyList<VxlanKey> Keys { get; init; } = [];

    /// <summary>
    /// The local tasks that are stopping. This node routes no new connections to them, even before the managers are notified.
    /// </summary>
    public ImmutableHashSet<string> StoppingTasks { get; init; } = [];

    /// <summary>The idle services that are about to scale to zero. New clients wait even if tasks are ready.</summary>
    public ImmutableHashSet<string> ClosedServices { get; init; } = [];

    /// <summary>The upstream DNS servers for external names.</summary>
    public IReadOnlyList<IPEndPoint> DnsServers { get; init; } = [];
}
