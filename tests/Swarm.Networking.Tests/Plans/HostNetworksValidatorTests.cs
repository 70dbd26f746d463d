// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Networking.Tests.Plans;

/// <summary>Tests that an invalid desired state is rejected, with a message that describes the problem and the solution.</summary>
public sealed class HostNetworksValidatorTests
{
    private static readonly OverlayNetwork Back = new("back", 4097, [IPNetwork.Parse("10.0.1.0/24")], [IPAddress.Parse("10.0.1.201")])
    {
        Endpoints = [new OverlayEndpoint("web.1", "ns1", [IPAddress.Parse("10.0.1.11")])],
        Peers = [new OverlayPeer([IPAddress.Parse("10.0.1.12")], IPAddress.Parse("192.168.50.2"))],
        Services =
        [
            new OverlayService("web", [IPAddress.Parse("10.0.1.2")], [new OverlayBackend("web.1", [IPAddress.Parse("10.0.1.11")])]),
        ],
        Ports = [new PublishedPort(IpvsProtocol.Tcp, 30000, "web", 80)],
    };

    private static readonly HostNetworks Good = new(IPAddress.Parse("192.168.50.1"), [Back]);

    private static OverlayEndpoint Task => Back.Endpoints[0];

    private static OverlayService Web => Back.Services[0];

    public static TheoryData<string, HostNetworks> Bad =>
        new()
        {
            { "Owner 'Swarm': use up to 8 lower-case letters", Good with { Owner = "Swarm" } },
            {
                "Uplinks 10.0.0.0/25: use an IPv4 network with at least 256 addresses",
                Good with
                {
                    Uplinks = IPNetwork.Parse("10.0.0.0/25"),
                }
            },
            { "Two networks have the number 4097", Good with { Networks = [Back, Back with { Name = "b", Endpoints = [], Ports = [] }] } },
            { "Port 30000/tcp is published twice", Good with { Networks = [Back, Back with { Name = "b", Id = 5, Endpoints = [] }] } },
            { "Two networks use the link eth0 of ns1", Good with { Networks = [Back, Back with { Name = "b", Id = 5, Ports = [] }] } },
            { "is encrypted, but there are no Keys", With(Back with { IsEncrypted = true }) },
            { "each key must be 16, 24 or 32 random bytes", Good with { Keys = [new VxlanKey(1, new byte[15])] } },
            { "two keys have the tag 1", Good with { Keys = [new VxlanKey(1, new byte[16]), new VxlanKey(1, new byte[32])] } },
            { "use the same address family", Good with { Address = IPAddress.Parse("fd00::1") } },
            { "needs its own network namespace", With(Back with { Endpoints = [Task with { Namespace = "swarm:x" }] }) },
            { "needs its own network namespace", With(Back with { Endpoints = [Task with { Namespace = "" }] }) },
            { "its number is 16777216", With(Back with { Id = 1 << 24 }) },
            { "its MTU is 575", With(Back with { Mtu = 575 }) },
            { "one IPv4 range, one IPv6 range", With(Back with { Subnets = [] }) },
            { "this host's load balancer needs one address", With(Back with { BalancerAddresses = [] }) },
            {
                "10.0.2.1 of the task web.1 is not in 10.0.1.0/24",
                With(Back with { Endpoints = [Task with { Addresses = [IPAddress.Parse("10.0.2.1")] }] })
            },
            {
                "10.0.1.11 belongs to the task web.1 and a peer",
                With(Back with { Peers = [Back.Peers[0] with { Addresses = Task.Addresses }] })
            },
            { "that is not lo", With(Back with { Endpoints = [Task with { Interface = "lo" }] }) },
            { "a peer at 192.168.50.2 needs an address", With(Back with { Peers = [Back.Peers[0] with { Addresses = [] }] }) },
            {
                "the persistence of web is 00:00:01.5",
                With(Back with { Services = [Web with { Persistence = TimeSpan.FromSeconds(1.5) }] })
            },
            { "two services have the name web", With(Back with { Services = [Web, Web with { VirtualAddresses = [] }] }) },
            {
                "the weight of web.1 is -1",
                With(Back with { Services = [Web with { Backends = [Web.Backends[0] with { Weight = -1 }] }] })
            },
            { "targets service db, which does not exist", With(Back with { Ports = [Back.Ports[0] with { Service = "db" }] }) },
            { "Two networks use the link ext1 of the host", With(Back with { Endpoints = [External("a", 21), External("b", 22)] }) },
            {
                "To publish it on all host addresses, set HostAddress to null",
                With(Back with { Ports = [Back.Ports[0] with { HostAddress = IPAddress.Any }] })
            },
            { "needs a protocol (TCP, UDP or SCTP)", With(Back with { Ports = [Back.Ports[0] with { TargetPort = 0 }] }) },
            { "differ in their last 32 bits", With(Six("fd00::11", "fd00::1:0:11")) },
            {
                "but IPv6 needs 1280",
                With(Six("fd00::11", "fd00::12") with { Mtu = 1290, IsEncrypted = true }) with
                {
                    Keys = [new VxlanKey(1, new byte[16])],
                }
            },
        };

    [Fact]
    public void GoodState_Passes() => HostNetworksValidator.ThrowIfInvalid(Good);

    [Theory]
    [MemberData(nameof(Bad))]
    public void BadState_SaysWhatIsWrong(string expected, HostNetworks desired) =>
        Assert.Contains(
            expected,
            Assert.Throws<ArgumentException>(() => HostNetworksValidator.ThrowIfInvalid(desired)).Message,
            StringComparison.Ordinal
        );

    private static OverlayEndpoint External(string name, byte number) =>
        new(name, "", [new IPAddress([10, 0, 1, number])]) { Interface = "ext1", IsExternal = true };

    private static HostNetworks With(OverlayNetwork network) => Good with { Networks = [network] };

    private static OverlayNetwork Six(string task, string peer) =>
        new("six", 6, [IPNetwork.Parse("fd00::/64")], [IPAddress.Parse("fd00::c9")])
        {
            Endpoints = [new OverlayEndpoint("web.1", "ns1", [IPAddress.Parse(task)])],
            Peers = [new OverlayPeer([IPAddress.Parse(peer)], IPAddress.Parse("192.168.50.2"))],
        };
}
