// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Networking.Ipsec;

/// <summary>
/// Determines how matching packets are handled: encrypted if there is a <see cref="Template"/>, dropped if <see cref="Blocks"/> is true,
/// and otherwise passed unchanged. Only one policy can exist per direction, selector and mark.
/// </summary>
/// <param name="Direction">The traffic direction.</param>
/// <param name="Source">The source network to match.</param>
/// <param name="Destination">The destination network to match, in the same address family.</param>
internal sealed record IpsecPolicy(IpsecDirection Direction, IPNetwork Source, IPNetwork Destination)
{
    /// <summary>The protocol to match, or 0 (the default) for any.</summary>
    public ProtocolType Protocol { get; init; }

    /// <summary>The source port to match, or 0 (the default) for any.</summary>
    public ushort SourcePort { get; init; }

    /// <summary>
    /// The bits of <see cref="SourcePort"/> to compare; all by default. Bits of <see cref="SourcePort"/> outside the mask must be 0.
    /// </summary>
    public ushort SourcePortMask { get; init; } = ushort.MaxValue;

    /// <summary>The destination port to match, or 0 (the default) for any.</summary>
    public ushort DestinationPort { get; init; }

    /// <summary>The packet mark to match. The default matches all packets.</summary>
    public IpsecMark Mark { get; init; }

    /// <summary>The priority. When several policies match, the lowest value wins. The default is 0.</summary>
    public uint Priority { get; init; }

    /// <summary>
    /// Selects the association to encrypt with, or null (the default) for no encryption. Packets are dropped if no association matches.
    /// </summary>
    public IpsecTemplate? Template { get; init; }

    /// <summary>Whether to drop matching packets. The default is false.</summary>
    public bool Blocks { get; init; }

    /// <summary>This policy reduced to its identifying properties. Setting a policy replaces any with the same identity.</summary>
    internal IpsecPolicy Identity => this with { Priority = 0, Template = null, Blocks = false };
}

/// <summary>The traffic direction that a policy applies to (<c>linux/xfrm.h</c>).</summary>
internal enum IpsecDirection
{
    /// <summary>Inbound packets, which are accepted only if protected as the policy requires.</summary>
    In = 0,

    /// <summary>Outbound packets, which are protected as the policy requires.</summary>
    Out = 1,

    /// <summary>Packets that this host forwards.</summary>
    Forward = 2,
}

/// <summary>Matches packets by firewall mark. The default value matches all packets.</summary>
/// <param name="Value">The expected value after masking.</param>
/// <param name="Mask">The bits to compare.</param>
internal readonly record struct IpsecMark(uint Value, uint Mask)
{
    /// <summary>Creates an exact match for a mark.</summary>
    /// <returns>A value that compares all bits.</returns>
    public static IpsecMark Exactly(uint value) => new(value, uint.MaxValue);
}

/// <summary>Selects the transport-mode ESP association that a policy uses.</summary>
/// <param name="Source">The association's source address.</param>
/// <param name="Destination">The association's destination address.</param>
/// <param name="RequestId">The association's request ID.</param>
/// <param name="Spi">The association's SPI, or 0 for any.</param>
internal sealed record IpsecTemplate(IPAddress Source, IPAddress Destination, uint RequestId, uint Spi = 0);
