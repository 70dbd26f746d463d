// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>The address family of an nftables table.</summary>
public enum NftFamily
{
    /// <summary>IPv4 (<c>ip</c>).</summary>
    IPv4 = 0,

    /// <summary>IPv6 (<c>ip6</c>).</summary>
    IPv6 = 1,

    /// <summary>IPv4 and IPv6 (<c>inet</c>).</summary>
    Both = 2,
}
