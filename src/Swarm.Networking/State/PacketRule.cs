// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Text;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.State;

/// <summary>The point at which a packet filter rule processes packets.</summary>
internal enum PacketHook
{
    /// <summary>Processes incoming packets before connection tracking (raw PREROUTING).</summary>
    BeforeTracking,

    /// <summary>Marks incoming packets (mangle PREROUTING).</summary>
    MarkArriving,

    /// <summary>Marks packets to this namespace (mangle INPUT). IPVS processes them afterwards.</summary>
    MarkInput,

    /// <summary>Translates the destination of incoming packets (nat PREROUTING).</summary>
    TranslateArriving,

    /// <summary>Translates the destination of packets from this namespace (nat OUTPUT).</summary>
    TranslateLocal,

    /// <summary>Translates the destination of packets from this namespace before the rules of other programs (nat OUTPUT).</summary>
    TranslateLocalFirst,

    /// <summary>Changes outgoing packets after IPVS (mangle POSTROUTING). Only for nftables.</summary>
    Leaving,

    /// <summary>Translates the source of outgoing packets (nat POSTROUTING).</summary>
    TranslateLeaving,

    /// <summary>Filters forwarded packets (filter FORWARD).</summary>
    Forward,

    /// <summary>Filters forwarded packets after the rules of other programs (the end of filter FORWARD).</summary>
    ForwardLast,

    /// <summary>Filters packets to this namespace (filter INPUT).</summary>
    Input,
}

/// <summary>
/// A packet filter rule that can be converted to iptables and nftables. Properties that are null, 0 or "" match all packets.
/// </summary>
/// <param name="Hook">The point at which the rule processes packets.</param>
/// <param name="Action">The action for matching packets.</param>
internal sealed record PacketRule(PacketHook Hook, PacketAction Action)
{
    public string In { get; init; } = "";

    public string Out { get; init; } = "";

    /// <summary>Whether the rule matches packets that leave through another link than <see cref="Out"/>.</summary>
    public bool IsOutNegated { get; init; }

    public IPNetwork? Source { get; init; }

    public IPNetwork? Destination { get; init; }

    public IpvsProtocol Protocol { get; init; }

    /// <summary>The destination port. 0 matches all ports.</summary>
    public ushort Port { get; init; }

    /// <summary>The source port. 0 matches all ports.</summary>
    public ushort SourcePort { get; init; }

    public bool IsDestinationLocal { get; init; }

    public bool IsSourceLocal { get; init; }

    /// <summary>The required mark: its value, the bits that are compared, and whether the rule matches all other marks instead.</summary>
    public (uint Value, uint Mask, bool IsOther)? Mark { get; init; }

    /// <summary>Whether the rule matches only connections whose destination was translated.</summary>
    public bool IsTranslated { get; init; }

    /// <summary>Whether the rule matches only the first packets of connections, before there was a reply.</summary>
    public bool IsNew { get; init; }

    /// <summary>Whether the rule lets clients wait for a task. It must exist before the last task gets no connections.</summary>
    public bool IsForWaiting { get; init; }
}

/// <summary>The action of a rule for matching packets.</summary>
internal abstract record PacketAction
{
    /// <summary>The bit in the mark of a packet that the host may forward.</summary>
    public const uint ForwardedMark = 0x4000_0000;

    /// <summary>Accepts the packet. Later rules at the same point do not see it.</summary>
    public sealed record Accept : PacketAction;

    /// <summary>
    /// Accepts a forwarded packet. With nftables, later chains still see the packet. So it also gets <see cref="ForwardedMark"/>.
    /// </summary>
    public sealed record AcceptForwarded : PacketAction;

    public sealed record Drop : PacketAction;

    /// <summary>
    /// Sends a text to the <see cref="Firewall.PacketLog"/> of the namespace, at most <see cref="MaxPerSecond"/> times per second. Later rules
    /// still see the packet.
    /// </summary>
    /// <param name="Text">Up to 63 characters, without spaces and quotes.</param>
    public sealed record Report(string Text) : PacketAction
    {
        public const int MaxPerSecond = 2;
    }

    public sealed record SetMark(uint Mark) : PacketAction;

    /// <summary>More matches and an action in the format of <c>nft</c>. Only nftables supports this.</summary>
    public sealed record Statement(string Text) : PacketAction;

    /// <summary>Redirects the connection to one of several targets, according to their weights.</summary>
    /// <param name="Targets">The targets. Weights must be greater than 0. If the port is 0, the destination port does not change.</param>
    /// <param name="IsSticky">Whether a client keeps its target while the targets do not change. Only nftables supports this.</param>
    public sealed record Redirect(IReadOnlyList<PacketTarget> Targets, bool IsSticky = false) : PacketAction
    {
        public bool Equals(Redirect? other) => other is not null && IsSticky == other.IsSticky && Targets.SequenceEqual(other.Targets);

        public override int GetHashCode() => Targets.Count;
    }

    /// <summary>Translates the source of the connection.</summary>
    /// <param name="Address">The new source address. Null for the address of the outgoing link.</param>
    /// <param name="Port">The new source port. If it is 0, the source port does not change.</param>
    public sealed record TranslateSource(IPAddress? Address, ushort Port = 0) : PacketAction;
}

/// <summary>A target of a redirected connection.</summary>
/// <param name="Port">The port. If it is 0, the destination port does not change.</param>
/// <param name="Weight">The share of connections, greater than 0.</param>
internal readonly record struct PacketTarget(IPAddress Address, ushort Port, int Weight);

/// <summary>The parts of the text of a rule that are the same for nftables and iptables.</summary>
internal static class RuleText
{
    public static string Target(IPAddress? address, ushort port) =>
        (address, port) switch
        {
            (null, _) => string.Create(CultureInfo.InvariantCulture, $":{port}"),
            (_, 0) => address.ToString(),
            _ => new IPEndPoint(address, port).ToString(),
        };

    public static void Add(StringBuilder text, bool isUsed, FormattableString match)
    {
        if (isUsed)
        {
            text.Append(match.ToString(CultureInfo.InvariantCulture)).Append(' ');
        }
    }
}
