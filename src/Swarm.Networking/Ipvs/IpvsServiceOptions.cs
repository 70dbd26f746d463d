// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Ipvs;

/// <summary>Flags of a virtual service (<c>IP_VS_SVC_F_…</c> in <c>linux/ip_vs.h</c>).</summary>
[Flags]
public enum IpvsServiceOptions : uint
{
    /// <summary>No flags.</summary>
    None = 0,

    /// <summary>Selects a destination for each UDP packet instead of each connection.</summary>
    OnePacket = 0x4,

    /// <summary>Scheduler-specific flag 1. With <c>sh</c>, falls back to another destination if the selected one is unavailable.</summary>
    Scheduler1 = 0x8,

    /// <summary>Scheduler-specific flag 2. With <c>sh</c> and <c>mh</c>, includes the client port in the hash.</summary>
    Scheduler2 = 0x10,

    /// <summary>Scheduler-specific flag 3.</summary>
    Scheduler3 = 0x20,
}
