// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipvs;
using static Swarm.Networking.State.RuleText;

namespace Swarm.Networking.State;

/// <summary>Converts rules to an nftables table.</summary>
internal static class NftRules
{
    private static readonly (PacketHook Hook, string Name, NftHook Place)[] Hooks =
    [
        (PacketHook.BeforeTracking, "before-tracking", new NftHook("filter", "prerouting", -300)),
        (PacketHook.MarkArriving, "mark-arriving", new NftHook("filter", "prerouting", -150)),
        (PacketHook.MarkInput, "mark-input", new NftHook("filter", "input", -150)),
        (PacketHook.TranslateArriving, "translate-arriving", new NftHook("nat", "prerouting", -100)),
        (PacketHook.TranslateLocal, "translate-own", new NftHook("nat", "output", -100)),
        (PacketHook.TranslateLocalFirst, "translate-own-first", new NftHook("nat", "output", -101)),
        (PacketHook.Leaving, "leaving", new NftHook("filter", "postrouting", -150)),
        (PacketHook.TranslateLeaving, "translate-leaving", new NftHook("nat", "postrouting", 100)),
        (PacketHook.Forward, "forward", new NftHook("filter", "forward", 0)),
        (PacketHook.ForwardLast, "forward-last", new NftHook("filter", "forward", 10)),
        (PacketHook.Input, "input", new NftHook("filter", "input", 0)),
    ];

    public static NftTable ToTable(RulesEntry entry, string name)
    {
        var chains = new List<NftChain>();
        foreach ((PacketHook hook, string chain, NftHook nftHook) in Hooks)
        {
            PacketRule[] rules = [.. entry.Rules.Where(r => r.Hook == hook)];

            // Keep NAT chains even when empty, because creating one later can break connections that are being established.
            bool isPermanent = nftHook.Type == "nat" && hook != PacketHook.TranslateLocalFirst;
            bool isNeededWithoutRules = isPermanent && entry.Rules.Count > 0;
            if (rules.Length > 0 || isNeededWithoutRules)
            {
                chains.Add(new NftChain(chain, [.. Write(rules, entry.IsIPv6 ? "ip6" : "ip")]) { Hook = nftHook });
            }
        }

        return new NftTable(entry.IsIPv6 ? NftFamily.IPv6 : NftFamily.IPv4, name, chains);
    }

    private static IEnumerable<string> Write(PacketRule[] rules, string family)
    {
        // Combine per-address marks into one map, so that packets don't traverse a rule per service.
        PacketRule[] marks = [.. rules.Where(IsMarkByAddress)];
        if (marks.Length > 1)
        {
            IEnumerable<string> map = marks.Select(static r =>
                $"{r.Destination!.Value.BaseAddress} : {((PacketAction.SetMark)r.Action).Mark}"
            );
            yield return $"meta mark set {family} daddr map {{ {string.Join(", ", map)} }}";
        }

        foreach (PacketRule rule in rules)
        {
            if (marks.Length <= 1 || !IsMarkByAddress(rule))
            {
                yield return Write(rule, family);
            }
        }
    }

    private static bool IsMarkByAddress(PacketRule rule)
    {
        if (rule.Action is not PacketAction.SetMark || rule.Destination is not { } to)
        {
            return false;
        }

        int addressBits = to.BaseAddress.AddressFamily == AddressFamily.InterNetworkV6 ? 128 : 32;
        if (to.PrefixLength != addressBits)
        {
            return false;
        }

        // The rule must match on the destination alone.
        var destinationOnly = new PacketRule(rule.Hook, rule.Action) { Destination = rule.Destination };
        return rule == destinationOnly;
    }

    private static string Write(PacketRule rule, string family)
    {
        var text = new StringBuilder();
        Add(text, rule.In.Length > 0, $"iifname \"{rule.In}\"");
        Add(text, rule.Out.Length > 0, $"oifname {(rule.IsOutNegated ? "!= " : "")}\"{rule.Out}\"");
        Add(text, rule.Source is not null, $"{family} saddr {rule.Source}");
        Add(text, rule.Destination is not null, $"{family} daddr {rule.Destination}");
        string protocol = rule.Protocol.ToString().ToLowerInvariant();
        Add(text, rule.Protocol != IpvsProtocol.Any && rule.Port == 0 && rule.SourcePort == 0, $"meta l4proto {protocol}");
        Add(text, rule.Port > 0, $"{protocol} dport {rule.Port}");
        Add(text, rule.SourcePort > 0, $"{protocol} sport {rule.SourcePort}");
        Add(text, rule.IsDestinationLocal, $"fib daddr type local");
        Add(text, rule.IsSourceLocal, $"fib saddr type local");
        if (rule.Mark is { } mark)
        {
            Add(text, true, $"meta mark and {mark.Mask} {(mark.IsOther ? "!=" : "==")} {mark.Value}");
        }

        Add(text, rule.IsTranslated, $"ct status dnat");
        Add(text, rule.IsNew, $"ct state new");
        return text.Append(Write(rule.Action, family)).ToString();
    }

    private static string Write(PacketAction action, string family) =>
        action switch
        {
            PacketAction.Accept => "accept",
            PacketAction.AcceptForwarded => string.Create(
                CultureInfo.InvariantCulture,
                $"meta mark set meta mark or {PacketAction.ForwardedMark} accept"
            ),
            PacketAction.Drop => "drop",
            PacketAction.Report report => string.Create(
                CultureInfo.InvariantCulture,
                $"limit rate {PacketAction.Report.MaxPerSecond}/second log prefix \"{report.Text}\" group {PacketLog.Group}"
            ),
            PacketAction.Statement statement => statement.Text,
            PacketAction.SetMark mark => string.Create(CultureInfo.InvariantCulture, $"meta mark set {mark.Mark}"),
            PacketAction.TranslateSource { Address: null, Port: 0 } => "masquerade",
            PacketAction.TranslateSource from => $"snat to {Target(from.Address, from.Port)}",
            PacketAction.Redirect { Targets: [var only] } => $"dnat to {Target(only.Address, only.Port)}",
            PacketAction.Redirect to => Balance(to, family),
        };

    // Gives each target a range as wide as its weight, then selects one by a counter or a hash of the client address.
    private static string Balance(PacketAction.Redirect to, string family)
    {
        int total = 0;
        var map = new StringBuilder();
        foreach (PacketTarget target in to.Targets)
        {
            string range = target.Weight == 1 ? $"{total}" : $"{total}-{total + target.Weight - 1}";
            string separator = total > 0 ? ", " : "";
            string port = target.Port > 0 ? $" . {target.Port}" : "";
            map.Append(CultureInfo.InvariantCulture, $"{separator}{range} : {target.Address}{port}");
            total += target.Weight;
        }

        string number = to.IsSticky ? $"jhash {family} saddr" : "numgen inc";
        return string.Create(CultureInfo.InvariantCulture, $"dnat to {number} mod {total} map {{ {map} }}");
    }
}
