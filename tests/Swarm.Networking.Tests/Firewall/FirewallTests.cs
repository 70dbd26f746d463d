// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;

namespace Swarm.Networking.Tests.Firewall;

/// <summary>Tests rules in a separate network namespace, and reads them with the command-line tools.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class FirewallTests : IDisposable
{
    private static readonly NftTable Balance = new(
        NftFamily.IPv4,
        "swarm-test",
        [
            new NftChain("pre", ["ip daddr 10.9.0.100 dnat to numgen inc mod 2 map { 0 : 10.9.0.11, 1 : 10.9.0.12 }"])
            {
                Hook = new("nat", "prerouting", -100),
            },
        ]
    );

    private static readonly IptablesChain Marks = new("mangle", "SWARM-MARK", ["-d 10.0.0.3/32 -j MARK --set-xmark 0x100/0xffffffff"])
    {
        JumpFrom = "INPUT",
    };

    private static readonly IptablesChain Ports = new(
        "nat",
        "SWARM-PORTS",
        ["-p tcp -m tcp --dport 30000 -j DNAT --to-destination 172.18.0.2:30000"]
    )
    {
        JumpFrom = "PREROUTING",
        Match = "-m addrtype --dst-type LOCAL",
    };

    private readonly NetworkNamespace _namespace = NetworkNamespace.Create();

    public void Dispose() => _namespace.Dispose();

    [Fact]
    [Level(TestLevel.Smoke)]
    public void Nft_ReplacesItsTableInOneStep_AndNoOther()
    {
        var nft = new NftClient(_namespace);
        Assert.True(nft.IsAvailable());
        nft.Apply(new NftTable(NftFamily.Both, "foreign", [new NftChain("c", ["tcp dport 22 accept"])]));
        nft.Apply(Balance);
        string? first = nft.Read(Balance);
        Assert.NotNull(first);
        Assert.Contains("numgen inc mod 2", first, StringComparison.Ordinal);
        Assert.Equal(first, nft.Read(Balance));

        nft.Apply(Balance with { Chains = [new NftChain("empty", [])] });
        string? second = nft.Read(Balance);
        Assert.DoesNotContain("numgen", second, StringComparison.Ordinal);
        Assert.NotEqual(first, second);

        // If one rule is invalid, nothing changes.
        FirewallException rejected = Assert.Throws<FirewallException>(() =>
            nft.Apply(Balance with { Chains = [new NftChain("good", ["accept"]), new NftChain("bad", ["no such rule"])] })
        );
        Assert.Contains("no such rule", rejected.Message, StringComparison.Ordinal);
        Assert.Equal(second, nft.Read(Balance));

        nft.Remove(Balance);
        nft.Remove(Balance);
        Assert.Equal("table inet foreign\n", FirewallTool.Run(_namespace, "nft", ["list", "tables"]));
    }

    [Theory]
    [InlineData(IptablesBackend.Nft)]
    [InlineData(IptablesBackend.Legacy)]
    public void Iptables_ReplacesItsChains_InFront_AndLeavesTheRulesOfOthers(IptablesBackend backend)
    {
        string tool = backend == IptablesBackend.Nft ? "iptables-nft" : "iptables-legacy";
        Run(tool, "-t nat -N FOREIGN");
        Run(tool, "-t nat -A PREROUTING -j FOREIGN");
        string[] foreign = Rules(tool);
        Assert.Equal(backend, IptablesClient.Detect(_namespace));
        var client = new IptablesClient(_namespace, "SWARM-", backend);

        string applied = client.Apply([Marks, Ports]);
        Assert.Equal(
            [
                "-A INPUT -j SWARM-MARK",
                "-A SWARM-MARK -d 10.0.0.3/32 -j MARK --set-xmark 0x100/0xffffffff",
                "-A PREROUTING -m addrtype --dst-type LOCAL -j SWARM-PORTS",
                "-A PREROUTING -j FOREIGN",
                "-A SWARM-PORTS -p tcp -m tcp --dport 30000 -j DNAT --to-destination 172.18.0.2:30000",
            ],
            Rules(tool).OrderBy(static r => r.Contains("MARK", StringComparison.Ordinal) ? 0 : 1)
        );
        Assert.Equal(applied, client.Apply([Marks, Ports]));

        // Another program adds a rule before the jump, or flushes everything. The client must detect and repair both.
        Run(tool, "-t nat -I PREROUTING -j FOREIGN");
        Assert.Equal(applied, client.Apply([Marks, Ports]));
        string first = Rules(tool).First(static r => r.Contains("PREROUTING", StringComparison.Ordinal));
        Assert.StartsWith("-A PREROUTING -m addrtype", first, StringComparison.Ordinal);
        Run(tool, "-t nat -D PREROUTING -j FOREIGN");
        Run(tool, "-t mangle -F");
        Assert.False(client.IsUnchanged(applied));
        Assert.Equal(applied, client.Apply([Marks, Ports]));

        client.Apply([Marks]);
        Assert.DoesNotContain(Rules(tool), static r => r.Contains("SWARM-PORTS", StringComparison.Ordinal));
        client.Clear();
        Assert.Equal(foreign, Rules(tool));
    }

    [Fact]
    public void Iptables_RejectedRule_SaysWhich_AndChangesNothing()
    {
        var client = new IptablesClient(_namespace, "SWARM-", IptablesBackend.Nft);
        string applied = client.Apply([Ports]);
        FirewallException rejected = Assert.Throws<FirewallException>(() =>
            client.Apply([Ports with { Rules = ["-p tcp -j NOSUCHTARGET"] }])
        );
        Assert.Contains("iptables-nft-restore failed", rejected.Message, StringComparison.Ordinal);
        Assert.True(client.IsUnchanged(applied));
        Assert.Throws<ArgumentException>(() => client.Apply([Ports with { Name = "OTHER" }]));
    }

    private void Run(string tool, string arguments) => FirewallTool.Run(_namespace, tool, arguments.Split(' '));

    private string[] Rules(string tool) =>
        [
            .. FirewallTool
                .Run(_namespace, tool + "-save", [])
                .Split('\n')
                .Where(static l => l.StartsWith("-A", StringComparison.Ordinal))
                .Select(static l => l.Trim()),
        ];
}
