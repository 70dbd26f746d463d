// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Ipsec;

namespace Swarm.Networking.Overlays;

/// <summary>
/// The immutable desired state of a host's overlay networks. When creating an updated copy, reuse the unchanged objects to speed up
/// reconciliation.
/// </summary>
/// <param name="Address">The address at which this host receives tunnel traffic.</param>
/// <param name="Networks">The networks that this host belongs to.</param>
public sealed record HostNetworks(IPAddress Address, IReadOnlyList<OverlayNetwork> Networks)
{
    /// <summary>
    /// Gets the owner name embedded in kernel object names, which lets several applications share a host without touching each other's
    /// objects. Use up to 8 lowercase letters and digits, starting with a letter. The default is <c>swarm</c>.
    /// </summary>
    public string Owner { get; init; } = "swarm";

    /// <summary>
    /// Gets the VXLAN UDP port, which must be the same on all hosts. Owners sharing a host need different ports. The default is 4789.
    /// </summary>
    public ushort TunnelPort { get; init; } = 4789;

    /// <summary>
    /// Gets the keys for encrypted networks, which must be the same on all hosts. The first is used to encrypt, and any can decrypt. To
    /// rotate without packet loss, complete each of these steps on all hosts in turn: append the new key, move it to the front, and remove
    /// the old key.
    /// </summary>
    public IReadOnlyList<VxlanKey> Keys { get; init; } = [];

    /// <summary>
    /// Gets the upstream DNS servers for external names, or null (the default) to use <see cref="Dns.DnsServerOptions.Upstreams"/>.
    /// </summary>
    public IReadOnlyList<IPEndPoint>? DnsServers { get; init; }

    /// <summary>
    /// Gets the address range for links between the host and its networks, each of which takes four addresses. It must be an otherwise
    /// unused IPv4 range of size /24 or larger, and cannot be shared between owners on a host. The default is 172.29.240.0/20.
    /// </summary>
    /// <remarks>Use a private (RFC 1918) range, because common firewall rules recognize container traffic by those addresses.</remarks>
    public IPNetwork Uplinks { get; init; } = IPNetwork.Parse("172.29.240.0/20");
}
