// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.Overlays;

/// <summary>The networking features of the kernel and the installed tools.</summary>
public sealed record NetworkingCapabilities
{
    /// <summary>Gets whether IPVS can be used.</summary>
    public IpvsSupport Ipvs { get; init; }

    /// <summary>Gets whether nftables can be used.</summary>
    public bool HasNftables { get; init; }

    /// <summary>Gets the iptables backend. Null if iptables cannot be used.</summary>
    public IptablesBackend? Iptables { get; init; }

    /// <summary>The best available balancer. Null if neither nftables nor iptables can be used.</summary>
    public BalancerKind? Balancer =>
        (Ipvs, HasNftables, Iptables) switch
        {
            (_, false, null) => null,
            (IpvsSupport.Available, _, _) => BalancerKind.Ipvs,
            (_, true, _) => BalancerKind.Nftables,
            _ => BalancerKind.Iptables,
        };

    /// <summary>Checks whether a balancer can be used.</summary>
    /// <param name="balancer">The balancer.</param>
    /// <returns>False if something is missing.</returns>
    public bool Has(BalancerKind balancer) =>
        Balancer is not null
        && balancer switch
        {
            BalancerKind.Ipvs => Ipvs == IpvsSupport.Available,
            BalancerKind.Nftables => HasNftables,
            _ => Iptables is not null,
        };

    /// <summary>Detects the features in the network namespace of the calling thread.</summary>
    /// <returns>The features.</returns>
    /// <exception cref="Netlink.NetlinkException"><c>/proc</c> is not available.</exception>
    public static NetworkingCapabilities Probe()
    {
        using NetworkNamespace here = NetworkNamespace.OpenCurrent();
        return new NetworkingCapabilities
        {
            Ipvs = IpvsClient.Probe(),
            HasNftables = new NftClient(here).IsAvailable(),
            Iptables = IptablesClient.Detect(here),
        };
    }
}
