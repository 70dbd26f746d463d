// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Networking;
using Swarm.Networking.Firewall;

namespace Load.NetworkingLoad;

/// <summary>Measures 1,000 mark rules and 1,000 DNAT rules.</summary>
internal static class RuleTable
{
    private const int Rules = 1000;

    public static void Measure(int rounds)
    {
        using NetworkNamespace ns = NetworkNamespace.Create();
        var nft = new NftClient(ns);
        string marks = string.Join(", ", Range(static i => $"{Address(i)} : {i}"));
        string targets = string.Join(", ", Range(static i => $"{30000 + i} : {Address(i)}"));
        var mark = new NftTable(
            NftFamily.IPv4,
            "load",
            [new NftChain("marks", [$"meta mark set ip daddr map {{ {marks} }}"]) { Hook = new("filter", "input", -150) }]
        );
        var translate = new NftTable(
            NftFamily.IPv4,
            "load",
            [new NftChain("translations", [$"dnat to tcp dport map {{ {targets} }}"]) { Hook = new("nat", "prerouting", -100) }]
        );
        var both = new NftTable(NftFamily.IPv4, "load", [.. mark.Chains, .. translate.Chains]);
        Clock.Time("1,000 marks, nftables", rounds, () => nft.Apply(mark));
        Clock.Time("1,000 translations, nftables", rounds, () => nft.Apply(translate));
        Clock.Time("both, nftables", rounds, () => nft.Apply(both));
        nft.Remove(both);
        var iptables = new IptablesClient(ns, "LOAD-", IptablesBackend.Nft);
        var chains = new IptablesChain[]
        {
            new("mangle", "LOAD-IN", [.. Range(static i => $"-d {Address(i)}/32 -j MARK --set-xmark 0x{i:x}/0xffffffff")])
            {
                JumpFrom = "INPUT",
            },
            new("nat", "LOAD-PRE", [.. Range(static i => $"-p tcp -m tcp --dport {30000 + i} -j DNAT --to-destination {Address(i)}")])
            {
                JumpFrom = "PREROUTING",
            },
        };
        Clock.Time("both, iptables", rounds, () => iptables.Apply(chains));
        var script = new StringBuilder();
        foreach (IptablesChain chain in chains)
        {
            script.Append($"*{chain.Table}\n:{chain.Name} - [0:0]\n");
            foreach (string rule in chain.Rules)
            {
                script.Append($"-A {chain.Name} {rule}\n");
            }

            script.Append("COMMIT\n");
        }

        string text = script.ToString();
        Clock.Time("  iptables-nft-restore -n of both", rounds, () => ns.Run(() => Clock.Run("iptables-nft-restore", "-n", text)));
    }

    private static IEnumerable<string> Range(Func<int, string> item) => Enumerable.Range(1, Rules).Select(item);

    private static string Address(int i) => $"10.1.{i >> 8}.{i & 255}";
}
