// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>Specifies how packets are forwarded to a destination (<c>IP_VS_CONN_F_FWD_MASK</c> in <c>linux/ip_vs.h</c>).</summary>
public enum IpvsForwarding
{
    /// <summary>Network address translation. Replies must be routed back through this machine.</summary>
    Masquerade = 0,

    /// <summary>The destination is this machine.</summary>
    Local = 1,

    /// <summary>IP tunneling. The destination replies directly to the client.</summary>
    Tunnel = 2,

    /// <summary>
    /// Direct server return (DSR). Packets are sent unchanged to the destination's MAC address. The destination must also have the virtual
    /// IP, and replies directly to the client.
    /// </summary>
    DirectRoute = 3,
}
