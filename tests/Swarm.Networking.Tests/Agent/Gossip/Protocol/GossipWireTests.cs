// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.NetworkInformation;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking.Tests.Gossip;

/// <summary>
/// Reads and writes messages in Docker Engine's formats: Go's MessagePack library with the legacy string encoding, and protobuf.
/// </summary>
public sealed class GossipWireTests
{
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch;
    private static readonly IPEndPoint Docker = IPEndPoint.Parse("10.0.0.2:7946");

    // SeqNo 258, from 10.0.0.2:7946.
    private static readonly byte[] Ping =
    [
        0,
        0x85,
        0xa5,
        .. "SeqNo"u8,
        0xcd,
        1,
        2,
        0xa4,
        .. "Node"u8,
        0xa4,
        .. "ours"u8,
        0xaa,
        .. "SourceAddr"u8,
        0xa4,
        10,
        0,
        0,
        2,
        0xaa,
        .. "SourcePort"u8,
        0xcd,
        0x1f,
        0x0a,
        0xaa,
        .. "SourceNode"u8,
        0xac,
        .. "0123456789ab"u8,
    ];

    private static readonly byte[] Ack = [2, 0x82, 0xa5, .. "SeqNo"u8, 0xcd, 1, 2, 0xa7, .. "Payload"u8, 0xc0];

    [Theory]
    [InlineData("plain")]
    [InlineData("checksum")]
    [InlineData("compressed")]
    [InlineData("compound")]
    public void Ping_InEachForm_IsAcknowledged(string form)
    {
        GossipMachine machine = Create();
        byte[] packet = form switch
        {
            "checksum" => [12, 1, 2, 3, 4, .. Ping],
            "compressed" => Compress(Ping),
            "compound" => [7, 2, 0, 1, 0, (byte)Ping.Length, 11, .. Ping],
            _ => Ping,
        };

        machine.OnPacket(packet, IPEndPoint.Parse("10.9.9.9:1"), Now);

        GossipOutput.SendPacket response = Assert.IsType<GossipOutput.SendPacket>(Assert.Single(machine.TakeOutputs()));
        Assert.Equal(Docker, response.To);
        Assert.Equal(Ack, response.Message.ToArray());
    }

    [Fact]
    public void Ping_OverTcp_IsAcknowledged() => Assert.Equal(Ack, Create().OnStream(Compress(Ping), Now)!.Value.ToArray());

    [Fact]
    public void Ping_ForAnotherName_IsIgnored()
    {
        GossipMachine machine = Create();

        machine.OnPacket(Ping.Select(static b => b == (byte)'u' ? (byte)'x' : b).ToArray(), Docker, Now);

        Assert.Empty(machine.TakeOutputs());
    }

    [Fact]
    public void Exchange_OfADockerEngine_IsRead()
    {
        byte[] networks = [8, 3, 18, 23, 8, 7, 18, 13, 10, 3, .. "net"u8, 16, 6, 26, 4, .. "dock"u8, 26, 4, .. "dock"u8];
        byte[] message =
        [
            6,
            0x83,
            0xa5,
            .. "Nodes"u8,
            1,
            0xac,
            .. "UserStateLen"u8,
            (byte)networks.Length,
            0xa4,
            .. "Join"u8,
            0xc3,
            0x87,
            0xa4,
            .. "Name"u8,
            0xa4,
            .. "dock"u8,
            0xa4,
            .. "Addr"u8,
            0xa4,
            10,
            0,
            0,
            2,
            0xa4,
            .. "Port"u8,
            0xcd,
            0x1f,
            0x0a,
            0xa4,
            .. "Meta"u8,
            0xa0,
            0xab,
            .. "Incarnation"u8,
            5,
            0xa5,
            .. "State"u8,
            0,
            0xa3,
            .. "Vsn"u8,
            0xa6,
            1,
            5,
            2,
            0,
            0,
            0,
            .. networks,
        ];
        GossipMachine machine = Create();

        Assert.NotNull(machine.OnStream(Compress(message), Now));

        Assert.Equal(new GossipMember("dock", Docker, IsReachable: true, IsSuspected: false), Assert.Single(machine.Members));
        Assert.Equal(0, machine.Statistics.IgnoredMessages);
    }

    [Fact]
    public void Read_ManyCompressedParts_LimitsTheirTotalSize()
    {
        ReadOnlyMemory<byte> part = Compress([8, .. new byte[9_999]]);
        long size = 0;

        Assert.Throws<InvalidDataException>(() =>
            GossipReader.Read(GossipWriter.Join([.. Enumerable.Repeat(part, 200)]), 100_000, (_, content) => size += 1 + content.Length)
        );

        Assert.Equal(100_000, size);
    }

    [Fact]
    public void Write_LongText_UsesTheOldFormat()
    {
        byte[] expected = [3, 0x81, 0xa4, .. "Node"u8, 0xda, 0, 40, .. Enumerable.Repeat((byte)'a', 40)];

        Assert.Equal(expected, GossipWriter.Create(MessageKind.Suspect, ("Node", new string('a', 40))));
    }

    [Fact]
    public void PeerRecord_HasTheFormatOfDocker()
    {
        var record = new OverlayPeerRecord(
            IPAddress.Parse("10.0.1.5"),
            24,
            PhysicalAddress.Parse("02:42:0a:00:01:05"),
            IPAddress.Parse("192.168.0.7")
        );
        byte[] value = [10, 11, .. "10.0.1.5/24"u8, 18, 17, .. "02:42:0a:00:01:05"u8, 26, 11, .. "192.168.0.7"u8];

        Assert.Equal(value, record.ToValue().ToArray());
        Assert.Equal(record, OverlayPeerRecord.TryParse(value));
        Assert.Equal(record.Mac, OverlayPeerRecord.CreateMac(record.Address));
        Assert.Null(OverlayPeerRecord.TryParse(value[..^1].Append((byte)'x').ToArray()));
        Assert.Null(OverlayPeerRecord.TryParse(value.AsMemory(..^1)));
    }

    [Fact]
    public void EndpointRecord_HasTheFormatOfDocker()
    {
        var record = new ServiceEndpointRecord("web.1.x", IPAddress.Parse("10.0.1.5"))
        {
            ServiceName = "web",
            ServiceId = "s1",
            Ports = [new PortValue { TargetPort = 80, PublishedPort = 30000 }],
            ServiceAliases = ["www"],
            Aliases = ["c1"],
        };
        byte[] value =
        [
            10,
            7,
            .. "web.1.x"u8,
            18,
            3,
            .. "web"u8,
            26,
            2,
            .. "s1"u8,
            34,
            5,
            .. "<nil>"u8,
            42,
            8,
            .. "10.0.1.5"u8,
            50,
            6,
            24,
            80,
            32,
            0xb0,
            0xea,
            1,
            58,
            3,
            .. "www"u8,
            66,
            2,
            .. "c1"u8,
        ];

        Assert.Equal(value, record.ToValue().ToArray());
        ServiceEndpointRecord read = ServiceEndpointRecord.TryParse(value)!;
        Assert.Equal((record.Name, record.Address, record.ServiceId, null), (read.Name, read.Address, read.ServiceId, read.VirtualAddress));
        Assert.Equal(record.Ports, read.Ports);
        Assert.Null(ServiceEndpointRecord.TryParse(new byte[] { 10, 200 }));
    }

    [Fact]
    public void CorruptMessages_HaveNoEffect()
    {
        GossipMachine machine = Create();
        var random = new Random(1);
        byte[][] valid = [Ping, Ack, Compress(Ping), machine.OnStream(Exchange(), Now)!.Value.ToArray()];
        long ignored = 0;
        for (int i = 0; i < 50_000; i++)
        {
            byte[] message = [.. valid[random.Next(valid.Length)]];
            message = random.Next(3) == 0 ? message[..random.Next(message.Length)] : message;
            for (int j = random.Next(8); j > 0 && message.Length > 0; j--)
            {
                message[random.Next(message.Length)] = (byte)random.Next(256);
            }

            if (random.Next(2) == 0)
            {
                machine.OnPacket(message, Docker, Now);
            }
            else
            {
                machine.OnStream(message, Now);
            }

            if (machine.TakeOutputs().Any(static o => o is GossipOutput.NameInUse))
            {
                // A corrupt message can list this member with a different address.
                ignored += machine.Statistics.IgnoredMessages;
                machine = Create();
            }
        }

        Assert.InRange(ignored + machine.Statistics.IgnoredMessages, 1000, 50_000);
    }

    private static GossipMachine Create()
    {
        var machine = new GossipMachine(new GossipOptions { Name = "ours", Address = IPEndPoint.Parse("10.0.0.1:7946") }, seed: 1);
        machine.SetContent(["net"], [new GossipEntry("net", "t", "key", new byte[] { 1 })], Now);
        return machine;
    }

    private static ReadOnlyMemory<byte> Exchange() =>
        new ExchangeMessage(
            [new MemberAnnouncement("dock", Docker, 1, MemberState.Alive, MemberAnnouncement.LocalVersions, default)],
            default,
            IsJoin: true
        ).ToMessage();

    private static byte[] Compress(byte[] message) =>
        GossipWriter.Create(MessageKind.Compressed, ("Algo", 0), ("Buf", (ReadOnlyMemory<byte>)LzwTests.Compress(message)));
}
