// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Overlays;

/// <summary>The kernel facility used for load balancing, listed from most to least capable.</summary>
public enum BalancerKind
{
    /// <summary>IPVS. Supports per-task statistics, draining and direct server return.</summary>
    Ipvs = 0,

    /// <summary>nftables rules. Tasks are selected by weighted round-robin or by client address.</summary>
    Nftables = 1,

    /// <summary>iptables rules. Tasks are selected by round-robin or weighted random choice. Session affinity is not supported.</summary>
    Iptables = 2,
}
