// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipvs;
using static Swarm.Networking.State.RuleText;

namespace Swarm.Networking.State;

/// <summary>Converts rules to iptables chains.</summary>
internal static class IptablesRules
{
    private static readonly (PacketHook Hook, string Table, string From, string Name)[] Hooks =
    [
        (PacketHook.MarkArriving, "mangle", "PREROUTING", "ARRIVING"),
        (PacketHook.MarkInput, "mangle", "INPUT", "INPUT"),
        (PacketHook.TranslateArriving, "nat", "PREROUTING", "ARRIVING"),
        (PacketHook.TranslateLocal, "nat", "OUTPUT", "OWN"),
        (PacketHook.TranslateLocalFirst, "nat", "OUTPUT", "OWN-FIRST"),
        (PacketHook.TranslateLeaving, "nat", "POSTROUTING", "LEAVING"),
        (PacketHook.Forward, "filter", "FORWARD", "FORWARD"),
        (PacketHook.ForwardLast, "filter", "FORWARD", "FORWARD-LAST"),
        (PacketHook.Input, "filter", "INPUT", "INPUT"),
    ];

    public static IReadOnlyList<IptablesChain> ToChains(RulesEntry entry, string prefix)
    {
        var chains = new List<IptablesChain>();
        foreach ((PacketHook hook, string table, string from, string name) in Hooks)
        {
            string[] rules = [.. entry.Rules.Where(r => r.Hook == hook).SelectMany(Write)];
            if (rules.Length > 0)
            {
                chains.Add(
                    new IptablesChain(table, prefix + name, rules)
                    {
                        JumpFrom = from,
                        IsLast = hook == PacketHook.ForwardLast,
                        KeepsPosition = table == "nat" && hook != PacketHook.TranslateLocalFirst,
                    }
                );
            }
        }

        return chains;
    }

    private static IEnumerable<string> Write(PacketRule rule)
    {
        var text = new StringBuilder();
        Add(text, rule.Source is not null, $"-s {rule.Source}");
        Add(text, rule.Destination is not null, $"-d {rule.Destination}");
        Add(text, rule.In.Length > 0, $"-i {rule.In}");
        Add(text, rule.Out.Length > 0, $"{(rule.IsOutNegated ? "! " : "")}-o {rule.Out}");
        string protocol = rule.Protocol.ToString().ToLowerInvariant();
        Add(text, rule.Protocol != IpvsProtocol.Any, $"-p {protocol}");
        Add(text, rule.Port > 0 || rule.SourcePort > 0, $"-m {protocol}");
        Add(text, rule.Port > 0, $"--dport {rule.Port}");
        Add(text, rule.SourcePort > 0, $"--sport {rule.SourcePort}");
        Add(text, rule.IsDestinationLocal, $"-m addrtype --dst-type LOCAL");
        Add(text, rule.IsSourceLocal, $"-m addrtype --src-type LOCAL");
        if (rule.Mark is { } mark)
        {
            Add(text, true, $"-m mark {(mark.IsOther ? "! " : "")}--mark 0x{mark.Value:x}/0x{mark.Mask:x}");
        }

        Add(text, rule.IsTranslated, $"-m conntrack --ctstate DNAT");
        Add(text, rule.IsNew, $"-m conntrack --ctstate NEW");
        string match = text.ToString();
        return rule.Action switch
        {
            PacketAction.Accept or PacketAction.AcceptForwarded => [match + "-j ACCEPT"],
            PacketAction.Drop => [match + "-j DROP"],
            PacketAction.Report report =>
            [
                $"{match}-m limit --limit {PacketAction.Report.MaxPerSecond}/s -j NFLOG --nflog-prefix {report.Text} --nflog-group {PacketLog.Group}",
            ],
            PacketAction.SetMark set =>
            [
                string.Create(CultureInfo.InvariantCulture, $"{match}-j MARK --set-xmark 0x{set.Mark:x}/0xffffffff"),
            ],
            PacketAction.TranslateSource { Address: null, Port: 0 } => [match + "-j MASQUERADE"],
            PacketAction.TranslateSource from => [$"{match}-j SNAT --to-source {Target(from.Address, from.Port)}"],
            PacketAction.Redirect to => Balance(match, to.Targets),
            PacketAction.Statement => throw new NotSupportedException($"iptables does not support {rule.Action}"),
        };
    }

    // Each rule takes its share of the connections that earlier rules passed over. Equal weights use round-robin, as IPVS does.
    private static IEnumerable<string> Balance(string match, IReadOnlyList<PacketTarget> targets)
    {
        bool isEven = targets.All(t => t.Weight == targets[0].Weight);
        int left = targets.Sum(static t => t.Weight);
        for (int i = 0; i < targets.Count; i++)
        {
            string share = (i == targets.Count - 1, isEven) switch
            {
                (true, _) => "",
                (_, true) => $"-m statistic --mode nth --every {targets.Count - i} --packet 0 ",
                _ => string.Create(
                    CultureInfo.InvariantCulture,
                    $"-m statistic --mode random --probability {(double)targets[i].Weight / left:F9} "
                ),
            };
            left -= targets[i].Weight;
            yield return $"{match}{share}-j DNAT --to-destination {Target(targets[i].Address, targets[i].Port)}";
        }
    }
}
