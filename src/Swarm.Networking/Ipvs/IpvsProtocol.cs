// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>A service's transport protocol. The values are IP protocol numbers.</summary>
public enum IpvsProtocol : ushort
{
    /// <summary>Any protocol. Used by firewall-mark services.</summary>
    Any = 0,

    /// <summary>TCP.</summary>
    Tcp = 6,

    /// <summary>UDP.</summary>
    Udp = 17,

    /// <summary>SCTP.</summary>
    Sctp = 132,
}
