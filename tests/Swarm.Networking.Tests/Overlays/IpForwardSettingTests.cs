// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Firewall;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;
using Swarm.Networking.State;

namespace Swarm.Networking.Tests.Overlays;

/// <summary>Tests which packets a host with overlay networks forwards.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class IpForwardSettingTests : IDisposable
{
    private static readonly HostNetworks Desired = new(
        IPAddress.Parse("10.77.1.1"),
        [
            new OverlayNetwork("front", 4098, [IPNetwork.Parse("10.0.9.0/24")], [IPAddress.Parse("10.0.9.201")])
            {
                Services =
                [
                    new OverlayService("web", [IPAddress.Parse("10.0.9.2")], [new OverlayBackend("web.1", [IPAddress.Parse("10.0.9.11")])]),
                ],
                Ports = [new PublishedPort(IpvsProtocol.Tcp, 30080, "web", 80)],
            },
        ]
    )
    {
        Owner = "hosttest",
    };

    private readonly RouterHost _router = new();

    public void Dispose() => _router.Dispose();

    [Fact]
    public async Task ForwardingWasOff_PacketsOfOthers_AreNotForwarded()
    {
        _router.IsForwarding = false;
        await using (HostNetworking first = Create())
        {
            Assert.Empty(first.Apply(Desired).Failures);
            Assert.True(_router.IsForwarding);
            Assert.False(await _router.ForwardsAsync());
            Assert.Empty(first.Repair().Changes);
        }

        // After a restart, forwarding is already enabled, but only because the previous run enabled it.
        await using HostNetworking second = Create();
        Assert.Empty(second.Apply(Desired).Changes);
        Assert.False(await _router.ForwardsAsync());

        Assert.Empty(second.Clear(Desired).Failures);
        Assert.False(_router.IsForwarding);
        Assert.DoesNotContain("hosttest", ReadRules(), StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task ForwardingWasOn_PacketsOfOthers_AreStillForwarded()
    {
        _router.IsForwarding = true;
        await using HostNetworking networking = Create();

        Assert.Empty(networking.Apply(Desired).Failures);
        Assert.True(await _router.ForwardsAsync());

        networking.Clear(Desired);
        Assert.True(await _router.ForwardsAsync());
    }

    [Theory]
    [InlineData(null)]
    [InlineData(IptablesBackend.Nft)]
    [InlineData(IptablesBackend.Legacy)]
    public async Task Rules_EachBackend_ForwardOnlyPacketsOfTheNetworks(IptablesBackend? backend)
    {
        _router.IsForwarding = true;
        using var rules = new NamespaceRules(_router.Host, "hosttest", backend);
        Assert.True(await _router.ForwardsAsync());
        var drop = new PacketRule(PacketHook.ForwardLast, new PacketAction.Drop()) { Mark = (0, PacketAction.ForwardedMark, false) };

        rules.Apply(new RulesEntry(false, [drop]));
        Assert.False(await _router.ForwardsAsync());

        rules.Apply(new RulesEntry(false, [new PacketRule(PacketHook.Forward, new PacketAction.AcceptForwarded()) { In = "left" }, drop]));
        Assert.True(await _router.ForwardsAsync());

        rules.Remove(isIPv6: false);
        Assert.True(await _router.ForwardsAsync());
    }

    private HostNetworking Create() => _router.Host.Run(static () => new HostNetworking());

    private string ReadRules() =>
        FirewallTool.Run(_router.Host, "nft", ["list", "ruleset"]) + FirewallTool.Run(_router.Host, "iptables-legacy-save", []);
}
