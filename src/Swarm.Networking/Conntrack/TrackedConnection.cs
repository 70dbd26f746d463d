// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Conntrack;

/// <summary>
/// A connection that the kernel tracks. If the addresses are translated, the reply is not the reverse of the original direction.
/// </summary>
/// <param name="Original">The packets of the client, before any translation.</param>
/// <param name="Reply">The packets of the server, before any translation. Their source is the real address of the server.</param>
/// <param name="Status">The state of the connection.</param>
/// <param name="Mark">The mark of the connection (<c>CONNMARK</c>). 0 if it has none.</param>
internal sealed record TrackedConnection(ConntrackTuple Original, ConntrackTuple Reply, ConntrackStatus Status, uint Mark);

/// <summary>The addresses and ports of a connection's packets in one direction.</summary>
/// <param name="Protocol">The protocol. Protocols without a name in .NET have their number, for example 132 for SCTP.</param>
/// <param name="Source">The source. The port is 0 for protocols without ports.</param>
/// <param name="Destination">The destination. The port is 0 for protocols without ports.</param>
internal sealed record ConntrackTuple(ProtocolType Protocol, IPEndPoint Source, IPEndPoint Destination);

/// <summary>
/// The state of a tracked connection (<c>linux/netfilter/nf_conntrack_common.h</c>, IPS_…). The kernel also uses other bits.
/// </summary>
[Flags]
internal enum ConntrackStatus : uint
{
    None = 0,

    /// <summary>Another connection announced this one, and the kernel expected it.</summary>
    Expected = 0x1,

    /// <summary>Packets were sent in both directions.</summary>
    SeenReply = 0x2,

    /// <summary>The kernel does not delete this connection early when the table is full.</summary>
    Assured = 0x4,

    /// <summary>The first packet left the machine or reached a local socket.</summary>
    Confirmed = 0x8,

    /// <summary>The source address is translated.</summary>
    SourceTranslated = 0x10,

    /// <summary>The destination address is translated.</summary>
    DestinationTranslated = 0x20,
}
