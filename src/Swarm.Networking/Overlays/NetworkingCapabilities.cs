// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;

namespace Swarm.Networking.Overlays;

/// <summary>The networking features supported by the kernel and installed tools.</summary>
public sealed record NetworkingCapabilities
{
    /// <summary>Gets whether IPVS can be used.</summary>
    public IpvsSupport Ipvs { get; init; }

    /// <summary>Gets whether nftables can be used.</summary>
    public bool HasNftables { get; init; }

    /// <summary>Gets the iptables backend, or null if iptables is unavailable.</summary>
    public IptablesBackend? Iptables { get; init; }

    /// <summary>Gets the best available load balancer, or null if neither nftables nor iptables is available.</summary>
    public BalancerKind? Balancer =>
        (Ipvs, HasNftables, Iptables) switch
        {
            (_, false, null) => null,
            (IpvsSupport.Available, _, _) => BalancerKind.Ipvs,
            (_, true, _) => BalancerKind.Nftables,
            _ => BalancerKind.Iptables,
        };

    /// <summary>Checks whether a balancer can be used.</summary>
    /// <returns>True if its prerequisites are met; otherwise, false.</returns>
    public bool Has(BalancerKind balancer) =>
        Balancer is not null
        && balancer switch
        {
            BalancerKind.Ipvs => Ipvs == IpvsSupport.Available,
            BalancerKind.Nftables => HasNftables,
            _ => Iptables is not null,
        };

    /// <summary>Detects the features available in the calling thread's network namespace.</summary>
    /// <returns>The detected capabilities.</returns>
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

    /// <summary>Tries to create a VXLAN tunnel in a temporary network namespace. May load kernel modules. Thread-safe.</summary>
    /// <exception cref="Netlink.NetlinkException">The kernel lacks the feature, or the process lacks permission.</exception>
    public static void VerifyVxlan() => VerifyLink("vx0", new VxlanLink(1));

    /// <summary>Tries to create a bridge in a temporary network namespace. May load kernel modules. Thread-safe.</summary>
    /// <exception cref="Netlink.NetlinkException">The kernel lacks the feature, or the process lacks permission.</exception>
    public static void VerifyBridge() => VerifyLink("br0", new BridgeLink());

    /// <summary>Tries to create a veth pair in a temporary network namespace. May load kernel modules. Thread-safe.</summary>
    /// <exception cref="Netlink.NetlinkException">The kernel lacks the feature, or the process lacks permission.</exception>
    public static void VerifyVeth() => VerifyLink("a", new VethLink("b"));

    /// <summary>
    /// Tries to create an IPsec security association in a temporary network namespace. May load kernel modules. Thread-safe.
    /// </summary>
    /// <exception cref="Netlink.NetlinkException">The kernel lacks the feature, or the process lacks permission.</exception>
    public static void VerifyIpsec()
    {
        using NetworkNamespace scratch = NetworkNamespace.Create();
        using IpsecClient ipsec = scratch.Run(static () => new IpsecClient());
        ipsec.Apply(static b =>
            b.Add(new SecurityAssociation(IPAddress.Parse("192.0.2.1"), IPAddress.Parse("192.0.2.2"), 256, 1, new EspKey(new byte[16], 1)))
        );
    }

    private static void VerifyLink(string name, LinkKind kind)
    {
        using NetworkNamespace scratch = NetworkNamespace.Create();
        using LinkClient links = scratch.Run(static () => new LinkClient());
        links.Apply(b => b.AddLink(name, kind));
    }
}
