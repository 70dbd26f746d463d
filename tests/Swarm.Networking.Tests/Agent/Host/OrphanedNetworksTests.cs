// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking;
using Swarm.Networking.Firewall;
using Swarm.Networking.Internal;
using Swarm.Networking.Links;

namespace Swarm.Agent.Networking.Tests.Host;

/// <summary>Tests which of other nodes' networks a node removes. Requires root.</summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class OrphanedNetworksTests
{
    [Fact]
    public void Clear_RemovesTheNetworksOfAnotherNode_OnlyAfterItHasEnded()
    {
        const string former = "n0123abc";
        using NetworkNamespace machine = NetworkNamespace.Create();
        using LinkClient links = machine.Run(static () => new LinkClient());
        links.Apply(static b => b.AddLink(former + "-1000", new VethLink("peer")));
        links.Apply(b => b.AddAddress(new LinkAddress(links.FindLink(former + "-1000")!.Index, IPAddress.Parse("169.254.192.1"), 30)));
        FirewallTool.Run(machine, "nft", ["add", "table", "ip6", former + "-esp"]);
        OrphanedNetworks Find() => machine.Run(static () => new OrphanedNetworks("nfedcba9", IPNetwork.Parse("169.254.192.0/20")));

        using (Socket name = machine.Run(static () => HostSupport.CreateName()))
        {
            Assert.True(HostSupport.TryAcquireLock(name, former));
            Assert.Empty(Find().Clear());
        }

        Assert.Equal([former], Find().Clear());
        Assert.Null(new NftClient(machine).Read(new NftTable(NftFamily.IPv6, former + "-esp", [])));
    }
}
