// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>The kernel backend that stores <c>iptables</c> rules. If both backends contain rules, packets traverse both.</summary>
public enum IptablesBackend
{
    /// <summary>The nftables backend (<c>iptables-nft</c>).</summary>
    Nft = 0,

    /// <summary>The legacy backend (<c>iptables-legacy</c>).</summary>
    Legacy = 1,
}
