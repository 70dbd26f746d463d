// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using Swarm.Networking.Conntrack;
using Swarm.Networking.Internal;
using Swarm.Networking.Ipsec;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Links;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Tests.Netlink;

/// <summary>
/// Tests that corrupt kernel messages and random bytes never cause an exception. <c>eng/checks/fuzz.sh netlink</c> runs it with many more
/// inputs.
/// </summary>
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class NetlinkFuzzTests
{
    // Values that are significant as attribute lengths and types.
    private static readonly byte[] Telling = [0, 1, 3, 4, 5, 8, 16, 127, 128, 255];

    // Every kernel message parser, with the message type that it expects.
    private static readonly (ushort Type, Reader Read)[] Readers =
    [
        (16, static (in message) => LinkWire.ReadLink(message)),
        (20, static (in message) => LinkWire.ReadAddress(message)),
        (24, static (in message) => LinkWire.ReadRoute(message)),
        (28, static (in message) => LinkWire.ReadNeighbor(message)),
        (28, static (in message) => LinkWire.ReadFdbEntry(message)),
        (0x100, static (in message) => ConntrackWire.Read(message)),
        (16, static (in message) => IpsecWire.ReadAssociation(message)),
        (19, static (in message) => IpsecWire.ReadPolicy(message)),
        (30, static (in message) => IpvsWire.ReadService(message)),
        (30, static (in message) => IpvsWire.ReadDestination(message, AddressFamily.InterNetwork)),
        (30, static (in message) => IpvsWire.ReadDestination(message, AddressFamily.InterNetworkV6)),
        (2, static (in message) => NetlinkSocket.ReadError((ushort)message.Flags, message.Payload)),
    ];

    private delegate object? Reader(in NetlinkMessage message);

    [Fact]
    public void AnyBytes_AreReadWithoutAFault()
    {
        int inputs = int.Parse(Environment.GetEnvironmentVariable("SWARM_FUZZ_INPUTS") ?? "50000", CultureInfo.InvariantCulture);
        byte[][] samples = Samples();
        Assert.True(samples.Length > 5, "the kernel returned too few samples");
        int understood = 0;
        for (int i = 0; i < inputs; i++)
        {
            // An input's number is its seed, so every input can be reproduced.
            var random = new Random(i);
            byte[] input = Spoil(samples[random.Next(samples.Length)], random);
            (ushort type, Reader read) = Readers[random.Next(Readers.Length)];
            try
            {
                understood += read(new NetlinkMessage(type, (NetlinkFlags)random.Next(0x1000), input)) is null ? 0 : 1;
            }
            catch (Exception e)
            {
                Assert.Fail($"input {i}, type {type}, {Convert.ToHexStringLower(input)}: {e}");
            }
        }

        Assert.True(understood > inputs / 100, $"only {understood} inputs were accepted by a parser");
    }

    private static byte[] Spoil(byte[] sample, Random random)
    {
        byte[] input = random.Next(10) == 0 ? new byte[random.Next(300)] : [.. sample];
        if (input.Length != sample.Length)
        {
            random.NextBytes(input);
        }

        for (int changes = random.Next(8); changes > 0 && input.Length > 0; changes--)
        {
            input[random.Next(input.Length)] = random.Next(2) == 0 ? Telling[random.Next(Telling.Length)] : (byte)random.Next(256);
        }

        return random.Next(3) == 0 ? input[..random.Next(input.Length + 1)] : input;
    }

    // Captures real kernel messages from a namespace that contains every type of object.
    private static byte[][] Samples()
    {
        using NetworkNamespace ns = NetworkNamespace.Create();
        return ns.Run(static () =>
        {
            using var links = new LinkClient();
            var up = new LinkSettings { IsUp = true };
            links.Apply(b => b.SetLink(1, up).AddLink("br0", new BridgeLink()).AddLink("vx0", new VxlanLink(7), up));
            int vx0 = links.FindLink("vx0")!.Index;
            PhysicalAddress there = PhysicalAddress.Parse("02-42-0A-00-01-0D");
            links.Apply(b =>
                b.AddAddress(new LinkAddress(vx0, IPAddress.Parse("10.0.1.1"), 24))
                    .AddRoute(new Route(IPNetwork.Parse("0.0.0.0/0"), IPAddress.Parse("10.0.1.9"), vx0))
                    .SetNeighbor(new Neighbor(vx0, IPAddress.Parse("10.0.1.13"), there))
                    .SetFdbEntry(new FdbEntry(vx0, there, IPAddress.Parse("192.0.2.1")))
            );
            using var udp = new UdpClient();
            udp.Send([1], 1, new IPEndPoint(IPAddress.Loopback, 9));
            var samples = new List<byte[]>();
            using var route = new NetlinkSocket(NetlinkProtocol.Route);
            foreach (ushort question in (ushort[])[18, 22, 26, 30])
            {
                var request = new NetlinkBatch();
                request.Begin(question, NetlinkFlags.Dump).Header(default(LinkWire.LinkHeader)).End();
                route.Read(request, "list", samples, static (in message, samples) => samples.Add(message.Payload.ToArray()));
            }

            using var filter = new NetlinkSocket(NetlinkProtocol.Netfilter);
            var connections = new NetlinkBatch();
            connections.Begin(ConntrackWire.Get, NetlinkFlags.Dump).Header(ConntrackWire.HeaderFor(null)).End();
            filter.Read(connections, "list", samples, static (in message, samples) => samples.Add(message.Payload.ToArray()));
            return samples.ToArray();
        });
    }
}
