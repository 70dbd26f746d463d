// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;
using Swarm.Networking.State;

namespace Swarm.Networking.Tests.Plans;

/// <summary>Tests the entries that a desired state requires, without a kernel.</summary>
public sealed class OverlayPlanTests
{
    private static readonly OverlayNetwork Back = new("back", 4097, [IPNetwork.Parse("10.0.1.0/24")], [IPAddress.Parse("10.0.1.201")])
    {
        Peers = [new OverlayPeer([IPAddress.Parse("10.0.1.12")], IPAddress.Parse("192.168.50.2"))],
        Services =
        [
            new OverlayService("web", [IPAddress.Parse("10.0.1.2")], [new OverlayBackend("web.1", [IPAddress.Parse("10.0.1.11")])]),
        ],
    };

    private static readonly HostNetworks Desired = new(IPAddress.Parse("192.168.50.1"), [Back]) { Keys = [new VxlanKey(1, new byte[16])] };

    [Fact]
    public void UnchangedServices_GiveTheSameParts_UntilTheyAreReachedOtherwise()
    {
        var plan = new OverlayPlan(hasIpvs: true);
        KernelEntry[] translated = plan.CreatePlans(Desired)[0].Parts[^1];
        Assert.Same(translated, plan.CreatePlans(Desired with { Networks = [Back with { Mtu = 1400 }] })[0].Parts[^1]);
        KernelEntry[] direct = plan.CreatePlans(Desired with { Networks = [Back with { IsDirectReturn = true }] })[0].Parts[^1];

        Assert.Equal(IpvsForwarding.Masquerade, Assert.Single(translated.OfType<DestinationEntry>()).Destination.Forwarding);
        Assert.Equal(IpvsForwarding.DirectRoute, Assert.Single(direct.OfType<DestinationEntry>()).Destination.Forwarding);
    }

    [Theory]
    [InlineData("fd00::1", "INPUT", 1)]
    [InlineData("fd00::1", "OUTPUT", 1)]
    [InlineData("192.168.50.1", "INPUT", 0)]
    public void TunnelFilter_WithIptables_DropsIPv6ExtensionHeaders(string address, string hook, int expected)
    {
        var filter = new TunnelFilter(new HostNetworks(IPAddress.Parse(address), [Back with { Peers = [] }]));

        IEnumerable<string> drops = filter
            .ToChains()
            .Single(c => c.JumpFrom == hook)
            .Rules.Where(static r => r.EndsWith("-j DROP", StringComparison.Ordinal));

        Assert.Equal(expected, drops.Count(static r => r.Contains("! --u32 6>>24=17", StringComparison.Ordinal)));
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs(TestMachine.Root)]
    public void EncryptedNetwork_HasNoTunnel_WhereNothingCanBeEncrypted()
    {
        using NetworkNamespace host = NetworkNamespace.Create();
        var failures = new List<Exception>();
        HostNetworks desired = Desired with { Networks = [Back with { IsEncrypted = true }] };

        var encryption = new HostEncryption(host, hasNftables: false, iptables: null);
        HostNetworks safe = encryption.Apply(desired, readKernel: true, [], failures);

        Assert.True(encryption.HasFailed);
        Assert.Single(failures);
        Assert.DoesNotContain(new OverlayPlan(hasIpvs: false).CreatePlans(safe).SelectMany(static p => p.Entries), static e =>
            e is LinkEntry { Kind: "vxlan" }
        );
        Assert.Contains(new OverlayPlan(hasIpvs: false).CreatePlans(desired).SelectMany(static p => p.Entries), static e =>
            e is LinkEntry { Kind: "vxlan" }
        );
    }
}
