// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Conntrack;

/// <summary>A kernel conntrack entry. With NAT, the reply tuple is not simply the inverse of the original.</summary>
/// <param name="Original">The client-to-server tuple, before NAT.</param>
/// <param name="Reply">The server-to-client tuple, before NAT. Its source is the server's real address.</param>
/// <param name="Status">The connection's status flags.</param>
/// <param name="Mark">The connection mark (<c>CONNMARK</c>), or 0 if unmarked.</param>
internal sealed record TrackedConnection(ConntrackTuple Original, ConntrackTuple Reply, ConntrackStatus Status, uint Mark);

/// <summary>The addresses and ports of a connection's packets in one direction.</summary>
/// <param name="Protocol">The protocol. Those that .NET doesn't define appear as raw numbers, such as 132 for SCTP.</param>
/// <param name="Source">The source. The port is 0 for protocols without ports.</param>
/// <param name="Destination">The destination. The port is 0 for protocols without ports.</param>
internal sealed record ConntrackTuple(ProtocolType Protocol, IPEndPoint Source, IPEndPoint Destination);

/// <summary>A subset of the conntrack status flags (IPS_… in <c>linux/netfilter/nf_conntrack_common.h</c>).</summary>
[Flags]
internal enum ConntrackStatus : uint
{
    None = 0,

    /// <summary>The connection matched an expectation set up by a related connection.</summary>
    Expected = 0x1,

    /// <summary>Packets have been seen in both directions.</summary>
    SeenReply = 0x2,

    /// <summary>The entry is protected from early eviction when the table is full.</summary>
    Assured = 0x4,

    /// <summary>The first packet left the machine or reached a local socket.</summary>
    Confirmed = 0x8,

    /// <summary>Source NAT is applied.</summary>
    SourceTranslated = 0x10,

    /// <summary>Destination NAT is applied.</summary>
    DestinationTranslated = 0x20,
}
