// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Text;
using Swarm.Networking.Ipvs;

namespace Swarm.Networking.State;

/// <summary>The netfilter hook at which a rule runs.</summary>
internal enum PacketHook
{
    /// <summary>Processes incoming packets before connection tracking (raw PREROUTING).</summary>
    BeforeTracking,

    /// <summary>Marks incoming packets (mangle PREROUTING).</summary>
    MarkArriving,

    /// <summary>Marks packets addressed to this namespace before IPVS sees them (mangle INPUT).</summary>
    MarkInput,

    /// <summary>Translates the destination of incoming packets (nat PREROUTING).</summary>
    TranslateArriving,

    /// <summary>Translates the destination of locally generated packets (nat OUTPUT).</summary>
    TranslateLocal,

    /// <summary>Translates the destination of locally generated packets ahead of other software's rules (nat OUTPUT).</summary>
    TranslateLocalFirst,

    /// <summary>Modifies outgoing packets after IPVS (mangle POSTROUTING). Requires nftables.</summary>
    Leaving,

    /// <summary>Translates the source of outgoing packets (nat POSTROUTING).</summary>
    TranslateLeaving,

    /// <summary>Filters forwarded packets (filter FORWARD).</summary>
    Forward,

    /// <summary>Filters forwarded packets after other software's rules (end of filter FORWARD).</summary>
    ForwardLast,

    /// <summary>Filters packets addressed to this namespace (filter INPUT).</summary>
    Input,
}

/// <summary>
/// A firewall rule that can be rendered for either iptables or nftables. Properties left null, 0 or empty match any packet.
/// </summary>
/// <param name="Hook">The hook at which the rule runs.</param>
/// <param name="Action">The action for matching packets.</param>
internal sealed record PacketRule(PacketHook Hook, PacketAction Action)
{
    public string In { get; init; } = "";

    public string Out { get; init; } = "";

    /// <summary>Whether to match packets leaving through any link other than <see cref="Out"/>.</summary>
    public bool IsOutNegated { get; init; }

    public IPNetwork? Source { get; init; }

    public IPNetwork? Destination { get; init; }

    public IpvsProtocol Protocol { get; init; }

    /// <summary>The destination port, or 0 for any.</summary>
    public ushort Port { get; init; }

    /// <summary>The source port, or 0 for any.</summary>
    public ushort SourcePort { get; init; }

    public bool IsDestinationLocal { get; init; }

    public bool IsSourceLocal { get; init; }

    /// <summary>The mark to match: its value, its mask, and whether to negate the match.</summary>
    public (uint Value, uint Mask, bool IsOther)? Mark { get; init; }

    /// <summary>Whether the rule matches only connections whose destination was translated.</summary>
    public bool IsTranslated { get; init; }

    /// <summary>Whether to match only connections that have not yet seen a reply (conntrack state NEW).</summary>
    public bool IsNew { get; init; }

    /// <summary>
    /// Whether the rule stalls clients until a task is available. It must be installed before the last task stops accepting connections.
    /// </summary>
    public bool IsForWaiting { get; init; }
}

/// <summary>The action that a rule takes on matching packets.</summary>
internal closed record PacketAction
{
    /// <summary>The mark bit that allows the host to forward a packet.</summary>
    public const uint ForwardedMark = 0x4000_0000;

    /// <summary>Accepts the packet, skipping the remaining rules on this hook.</summary>
    public sealed record Accept : PacketAction;

    /// <summary>
    /// Accepts a forwarded packet. With nftables, also sets <see cref="ForwardedMark"/>, because later chains still see the packet.
    /// </summary>
    public sealed record AcceptForwarded : PacketAction;

    public sealed record Drop : PacketAction;

    /// <summary>
    /// Logs a message to the namespace's <see cref="Firewall.PacketLog"/>, at most <see cref="MaxPerSecond"/> times per second, and
    /// continues with the next rule.
    /// </summary>
    /// <param name="Text">The log prefix, up to 63 characters with no spaces or quotes.</param>
    public sealed record Report(string Text) : PacketAction
    {
        public const int MaxPerSecond = 2;
    }

    public sealed record SetMark(uint Mark) : PacketAction;

    /// <summary>Additional matches and an action in raw <c>nft</c> syntax. Requires nftables.</summary>
    public sealed record Statement(string Text) : PacketAction;

    /// <summary>Redirects the connection to one of several weighted targets (DNAT).</summary>
    /// <param name="Targets">The targets, each with a positive weight. Port 0 keeps the original destination port.</param>
    /// <param name="IsSticky">Whether a client sticks to one target as long as the target list is unchanged. Requires nftables.</param>
    public sealed record Redirect(IReadOnlyList<PacketTarget> Targets, bool IsSticky = false) : PacketAction
    {
        public bool Equals(Redirect? other) => other is not null && IsSticky == other.IsSticky && Targets.SequenceEqual(other.Targets);

        public override int GetHashCode() => Targets.Count;
    }

    /// <summary>Applies source NAT to the connection.</summary>
    /// <param name="Address">The new source address, or null to use the outgoing link's address.</param>
    /// <param name="Port">The new source port, or 0 to keep the original.</param>
    public sealed record TranslateSource(IPAddress? Address, ushort Port = 0) : PacketAction;
}

/// <summary>A destination for redirected connections.</summary>
/// <param name="Port">The new destination port, or 0 to keep the original.</param>
/// <param name="Weight">The relative weight, which must be positive.</param>
internal readonly record struct PacketTarget(IPAddress Address, ushort Port, int Weight);

/// <summary>Rule formatting helpers shared by nftables and iptables.</summary>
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
