// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <content>Egress policies.</content>
public sealed partial class ContainerBuilder
{
    /// <summary>Limits outbound traffic to the public internet, plus any <see cref="AllowEgress"/> ranges.</summary>
    /// <returns>This builder.</returns>
    /// <remarks>
    /// <para>
    /// The internet excludes cluster nodes, other containers, and private and link-local addresses. The container cannot join networks or
    /// publish ports, and it is placed only on nodes that run as root on their Docker Engine's host.
    /// </para>
    /// <para>
    /// The blocked addresses include the host's published ports, and the public addresses that each node's interfaces had at startup. Only
    /// the container's own host can connect to it. It gets IPv6 only if <c>net.ipv6.conf.all.forwarding</c> is 1 on the host. gVisor can't
    /// reach Docker's embedded resolver, so mount your own <c>/etc/resolv.conf</c> there.
    /// </para>
    /// </remarks>
    public ContainerBuilder AllowInternet() => AddEgress([EgressPolicy.InternetText]);

    /// <summary>
    /// Limits outbound traffic to specific addresses. Calls are cumulative and can be combined with <see cref="AllowInternet"/>.
    /// </summary>
    /// <param name="ranges">
    /// IPv4 or IPv6 addresses or CIDR ranges, up to 256 in total. They can be private. Add a port to allow only that one, as in
    /// <c>10.1.2.3:443</c>, <c>10.1.0.0/16:443</c> or <c>[fd00::5]:443</c>.
    /// </param>
    /// <returns>This builder.</returns>
    /// <remarks>Without internet access, names resolve only if you set a server with <see cref="Dns"/> and list it here.</remarks>
    /// <exception cref="ArgumentException">The list is empty.</exception>
    /// <exception cref="SwarmException">InvalidArgument: an entry is not an address or a range.</exception>
    public ContainerBuilder AllowEgress(params string[] ranges)
    {
        ArgumentNullException.ThrowIfNull(ranges);
        if (ranges.Length == 0)
        {
            throw new ArgumentException("Specify at least one range. To allow nothing, use the network 'none'.", nameof(ranges));
        }

        return AddEgress([.. ranges.Select(static range => EgressRange.Parse(range ?? "").ToString())]);
    }

    private ContainerBuilder AddEgress(string[] entries)
    {
        string[] existing = EgressPolicy.GetText(_spec)?.Split(',') ?? [];
        _spec.Labels[EgressPolicy.Label] = string.Join(',', existing.Where(static e => e != EgressPolicy.NoneText).Union(entries));
        return this;
    }
}
