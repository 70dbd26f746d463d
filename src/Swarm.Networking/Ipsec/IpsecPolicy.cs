// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// Defines what happens with selected packets. If the policy has a <see cref="Template"/>, the packets are encrypted. If
/// <see cref="Blocks"/> is true, they are dropped. Otherwise they are sent unchanged. There can be one policy for each combination of
/// direction, packet selection and mark.
/// </summary>
/// <param name="Direction">The direction of the packets.</param>
/// <param name="Source">The source addresses of the packets.</param>
/// <param name="Destination">The destination addresses of the packets, with the same address family.</param>
internal sealed record IpsecPolicy(IpsecDirection Direction, IPNetwork Source, IPNetwork Destination)
{
    /// <summary>Selects packets with this protocol. Default: 0, which means all protocols.</summary>
    public ProtocolType Protocol { get; init; }

    /// <summary>Selects packets from this port. Default: 0, which means all ports.</summary>
    public ushort SourcePort { get; init; }

    /// <summary>
    /// The bits of <see cref="SourcePort"/> that are compared. Default: all. The other bits of <see cref="SourcePort"/> must be 0.
    /// </summary>
    public ushort SourcePortMask { get; init; } = ushort.MaxValue;

    /// <summary>Selects packets to this port. Default: 0, which means all ports.</summary>
    public ushort DestinationPort { get; init; }

    /// <summary>Selects packets with this mark. Default: all packets.</summary>
    public IpsecMark Mark { get; init; }

    /// <summary>The priority. If several policies select a packet, the policy with the lowest number is used. Default: 0.</summary>
    public uint Priority { get; init; }

    /// <summary>
    /// Selects the association that encrypts the packets. If there is no such association, the packets are dropped. Default: null, which
    /// means no encryption.
    /// </summary>
    public IpsecTemplate? Template { get; init; }

    /// <summary>Whether the packets are dropped. Default: false.</summary>
    public bool Blocks { get; init; }

    /// <summary>The properties that identify a policy. A new policy replaces the existing policy with the same identity.</summary>
    internal IpsecPolicy Identity => this with { Priority = 0, Template = null, Blocks = false };
}

/// <summary>The packets that a policy applies to (<c>linux/xfrm.h</c>).</summary>
internal enum IpsecDirection
{
    /// <summary>Packets to this host. They are accepted only if they were protected as the policy requires.</summary>
    In = 0,

    /// <summary>Packets from this host. They are protected as the policy requires.</summary>
    Out = 1,

    /// <summary>Packets that this host forwards.</summary>
    Forward = 2,
}

/// <summary>Selects packets by their mark. The default value selects all packets.</summary>
/// <param name="Value">The required value of the compared bits.</param>
/// <param name="Mask">The bits that are compared.</param>
internal readonly record struct IpsecMark(uint Value, uint Mask)
{
    /// <summary>Selects packets with exactly one mark.</summary>
    /// <returns>A value that compares all bits.</returns>
    public static IpsecMark Exactly(uint value) => new(value, uint.MaxValue);
}

/// <summary>Selects the association that a policy uses: an association for ESP in transport mode.</summary>
/// <param name="Source">The source of the association.</param>
/// <param name="Destination">The destination of the association.</param>
/// <param name="RequestId">The request id of the association.</param>
/// <param name="Spi">The SPI of the association. 0 for any SPI.</param>
internal sealed record IpsecTemplate(IPAddress Source, IPAddress Destination, uint RequestId, uint Spi = 0);
