// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>Indicates whether IPVS is available and, if not, why.</summary>
public enum IpvsSupport
{
    /// <summary>IPVS can be used.</summary>
    Available = 0,

    /// <summary>IPVS is not built into the kernel, and the <c>ip_vs</c> module cannot be loaded.</summary>
    NotInKernel = 1,

    /// <summary>The kernel supports IPVS, but this process does not have CAP_NET_ADMIN in its network namespace.</summary>
    NotPermitted = 2,
}
