// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Firewall;
using Swarm.Networking.State;
using Swarm.Networking.Tests.Overlays;
using Swarm.Tests.Overlays;

namespace Swarm.Networking.Tests.Firewall;

/// <summary>Tests that an operator's rules run before ours, whichever way other programs rearrange the chains.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class DockerUserTests : IDisposable
{
    private const string Engine = "-A FORWARD -j DOCKER-USER";
    private const string Ours = "-A FORWARD -j TEST-FORWARD";
    private static readonly PacketRule Accept = new(PacketHook.Forward, new PacketAction.AcceptForwarded()) { In = "left" };
    private static readonly RulesEntry Desired = new(false, [Accept]);
    private readonly RouterHost _router = new() { IsForwarding = true };

    public void Dispose() => _router.Dispose();

    [Theory]
    [InlineData(null, "iptables-nft")]
    [InlineData(null, "iptables-legacy")]
    [InlineData(IptablesBackend.Nft, "iptables-nft")]
    [InlineData(IptablesBackend.Nft, "iptables-legacy")]
    [InlineData(IptablesBackend.Legacy, "iptables-nft")]
    [InlineData(IptablesBackend.Legacy, "iptables-legacy")]
    public async Task Apply_EachPairOfBackends_OperatorsDropWins(IptablesBackend? backend, string tool)
    {
        using var rules = new NamespaceRules(_router.Host, "test", backend);
        Run(tool, "-N DOCKER-USER", Engine, "-A DOCKER-USER -i left -j DROP");

        rules.Apply(Desired);
        Assert.False(await _router.ForwardsAsync());

        Run(tool, "-F DOCKER-USER");
        Assert.True(await _router.ForwardsAsync());
    }

    [Theory]
    [Level(TestLevel.Smoke)]
    [InlineData(IptablesBackend.Nft, "iptables-nft")]
    [InlineData(IptablesBackend.Legacy, "iptables-legacy")]
    public async Task Repair_ChainAndJumpComeAndGo_OperatorsRulesRunOnce(IptablesBackend backend, string tool)
    {
        using var rules = new NamespaceRules(_router.Host, "test", backend);
        Run(tool, "-P FORWARD DROP");
        Repair(rules);
        Assert.True(await _router.ForwardsAsync());

        (string[] Commands, int Calls)[] changes =
        [
            (["-N DOCKER-USER"], 1), // The operator's firewall starts before the engine.
            (["-I FORWARD -j DOCKER-USER"], 0),
            (["-D FORWARD -j DOCKER-USER", Engine], 0),
            (["-I FORWARD -j TEST-FORWARD"], 0), // Saved rules are loaded on top of the current ones.
            (["-F FORWARD"], 1),
            ([Engine], 0),
        ];
        foreach ((string[] commands, int calls) in changes)
        {
            Run(tool, commands);
            Repair(rules);

            Assert.Equal(calls == 0 ? [Engine, Ours] : [Ours], List(tool, "FORWARD"));
            Assert.Equal(calls, List(tool, "TEST-FORWARD").Count(static r => r.EndsWith("DOCKER-USER", StringComparison.Ordinal)));
            Assert.True(await _router.ForwardsAsync());
            Run(tool, "-A DOCKER-USER -j DROP");
            Assert.False(await _router.ForwardsAsync());
            Run(tool, "-F DOCKER-USER");
            Assert.Equal(Desired, rules.Read(isIPv6: false, Desired));
        }

        rules.Remove(isIPv6: false);
        Assert.Equal([Engine], List(tool, "FORWARD"));
    }

    [Theory]
    [InlineData(IptablesBackend.Nft, "iptables-nft")]
    [InlineData(IptablesBackend.Legacy, "iptables-legacy")]
    public void Apply_RulesAheadOfOurJumps_StayAhead(IptablesBackend backend, string tool)
    {
        using var rules = new NamespaceRules(_router.Host, "test", backend);
        var masquerade = new PacketRule(PacketHook.TranslateLeaving, new PacketAction.TranslateSource(null));
        Run(tool, "-N DOCKER-USER", "-A FORWARD -i a -j DROP", Engine, "-A FORWARD -j REJECT");
        rules.Apply(new RulesEntry(false, [Accept, masquerade]));
        Run(tool, "-I FORWARD 3 -i b -j DROP", "-t nat -I POSTROUTING -o c -j ACCEPT");

        rules.Apply(new RulesEntry(false, [Accept, masquerade, Accept with { In = "right" }]));

        Assert.Equal(["-A FORWARD -i a -j DROP", Engine, "-A FORWARD -i b -j DROP", Ours], List(tool, "FORWARD")[..^1]);
        Assert.Equal(["-A POSTROUTING -o c -j ACCEPT", "-A POSTROUTING -j TEST-LEAVING"], List(tool, "POSTROUTING -t nat"));
    }

    [Fact]
    public async Task CreateScript_RuleInsertedBeforeItRuns_OperatorsDropStillWins()
    {
        var client = new IptablesClient(_router.Host, "TEST-", IptablesBackend.Nft);
        Run("iptables-nft", "-N DOCKER-USER", Engine, "-A DOCKER-USER -j DROP");
        string script = client.CreateScript(IptablesRules.ToChains(Desired, "TEST-"), [("filter", ":DOCKER-USER -"), ("filter", Engine)]);

        Run("iptables-nft", "-I FORWARD -i other -j DROP");
        FirewallTool.Run(_router.Host, "iptables-nft-restore", ["--noflush"], script);

        Assert.Equal([Ours, Engine], List("iptables-nft", "FORWARD")[1..]);
        Assert.False(await _router.ForwardsAsync());
    }

    [Theory]
    [InlineData(IptablesBackend.Nft, "iptables-nft", "iptables-legacy")]
    [InlineData(IptablesBackend.Legacy, "iptables-legacy", "iptables-nft")]
    public void Detect_OtherBackendHasMoreRules_FollowsTheEngine(IptablesBackend backend, string tool, string other)
    {
        Run(tool, "-N DOCKER-USER", Engine);
        Run(other, "-A INPUT -i a -j DROP", "-A INPUT -i b -j DROP");

        Assert.Equal(backend, IptablesClient.Detect(_router.Host));
    }

    [Theory]
    [InlineData("iptables", "-p tcp --dport 30000")]
    [InlineData("ip6tables", "-p tcp --dport 30000")]
    [InlineData("iptables", "-p tcp -m conntrack --ctorigdstport 30000")]
    [InlineData("ip6tables", "-p tcp -m conntrack --ctorigdstport 30000")]
    public async Task PublishedPort_RuleOnThatPort_BlocksOnlyThatPort(string tool, string match)
    {
        await using var hosts = new OverlayHosts(2);
        hosts.Start(1);
        hosts.Apply();
        (OverlayHosts.Host server, NetworkNamespace client) = (hosts.Hosts[0], hosts.Hosts[1].Namespace);
        IPAddress address = tool == "iptables" ? server.Address : server.AddressV6;
        Assert.Equal("web.1", (await OverlayHosts.AskAsync(client, address, OverlayHosts.PublishedPort)).Task);

        FirewallTool.Run(server.Namespace, "sh", ["-ec", $"{tool} -N DOCKER-USER; {tool} -A DOCKER-USER {match} -j REJECT"]);
        Assert.Empty(server.Networking.Repair().Failures);

        await Assert.ThrowsAsync<SocketException>(() => OverlayHosts.AskAsync(client, address, OverlayHosts.PublishedPort));
        Assert.Equal("web.1", (await OverlayHosts.AskAsync(client, address, OverlayHosts.PublishedPort, isUdp: true)).Task);
        Assert.Empty(server.Networking.Repair().Changes);
    }

    // Like a node's periodic repair, this applies the rules only if it notices a difference.
    private static void Repair(NamespaceRules rules)
    {
        Assert.NotEqual(Desired, rules.Read(isIPv6: false, Desired));
        rules.Apply(Desired);
        Assert.Equal(Desired, rules.Read(isIPv6: false, Desired));
    }

    private void Run(string tool, params string[] commands) =>
        Array.ForEach(commands, c => FirewallTool.Run(_router.Host, tool, ["--wait", .. c.Split(' ')]));

    private string[] List(string tool, string chain) =>
        [
            .. FirewallTool
                .Run(_router.Host, tool, ["--wait", "-S", .. chain.Split(' ')])
                .Split('\n', StringSplitOptions.TrimEntries)
                .Where(static l => l.StartsWith("-A", StringComparison.Ordinal)),
        ];
}
