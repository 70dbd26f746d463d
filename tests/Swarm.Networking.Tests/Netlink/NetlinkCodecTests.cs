// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using CsCheck;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.Tests.Netlink;

public sealed class NetlinkCodecTests
{
    [Fact]
    public void Message_IsLaidOutAsTheKernelReadsIt()
    {
        var batch = new NetlinkBatch();
        batch.Begin(0x1c, NetlinkFlags.Dump).Header(new GenericNetlink.Command(4, 1)).Put(2, "rr");
        int nest = batch.BeginNest(1);
        batch.PutBigEndian(4, 80).EndNest(nest).End();

        Assert.Equal(
            "28000000"
                + "1c00"
                + "0103"
                + "00000000"
                + "00000000" // length, type, flags, sequence, port
                + "04010000" // command, version, reserved
                + "0700"
                + "0200"
                + "72720000" // "rr" with a zero byte, and one byte of padding
                + "0c00"
                + "0180"
                + "0600"
                + "0400"
                + "00500000", // a nested attribute with a port in network byte order
            Convert.ToHexStringLower(batch.Bytes)
        );
    }

    [Fact]
    public void Batch_UsedAgain_HasNothingOfBefore()
    {
        var batch = new NetlinkBatch();
        batch.Begin(1).Put(1, "long enough to leave old bytes in the buffer").End();
        batch.Clear();
        batch.Begin(1).Put(1, (byte)7).End();
        Assert.Equal("1800000001000100000000000000000005000100" + "07000000", Convert.ToHexStringLower(batch.Bytes));
        Assert.Equal((1, 24), (batch.Count, batch.Length));
    }

    [Fact]
    public void Batch_MisusedByItsCaller_SaysSo()
    {
        var batch = new NetlinkBatch();
        Assert.Throws<InvalidOperationException>(batch.End);
        batch.Begin(1);
        Assert.Throws<InvalidOperationException>(() => batch.Begin(1));
        Assert.Throws<ArgumentException>(() => batch.Put(1, new string('x', 300)));
    }

    [Fact]
    public void Attributes_ComeBackAsTheyWerePut() =>
        Gen.Select(Gen.UShort[0, 0x3fff], Gen.Byte.Array[0, 300])
            .Array[0, 20]
            .Seeded()
            .Sample(desired =>
            {
                var batch = new NetlinkBatch();
                batch.Begin(1);
                foreach ((ushort type, byte[] value) in desired)
                {
                    batch.Put(type, value);
                }

                batch.End();
                var got = new List<(ushort, string)>();
                foreach (NetlinkAttribute attribute in new NetlinkAttributes(batch.Bytes[NetlinkBatch.HeaderBytes..]))
                {
                    got.Add((attribute.Type, Convert.ToHexString(attribute.Value)));
                }

                Assert.Equal(desired.Select(static w => (w.Item1, Convert.ToHexString(w.Item2))), got);
            });

    [Fact]
    public void AnyBytes_AreReadWithoutAFault() =>
        Gen
            .Byte.Array[0, 400]
            .Seeded()
            .Sample(bytes =>
            {
                // Half of the inputs get plausible lengths, so that parsers read more than the first attribute.
                for (int i = 0; i + 4 < bytes.Length && bytes[0] % 2 == 0; i += 16)
                {
                    MemoryMarshal.Write(bytes.AsSpan(i), (uint)(bytes[i] % 64));
                }

                var messages = new NetlinkMessages(bytes);
                while (messages.MoveNext())
                {
                    NetlinkSocket.ReadError((ushort)messages.Flags, messages.Payload);
                    var message = new NetlinkMessage(messages.Type, messages.Flags, messages.Payload);
                    IpvsWire.ReadService(message);
                    IpvsWire.ReadDestination(message, System.Net.Sockets.AddressFamily.InterNetworkV6);
                }
            });

    [Theory]
    [InlineData("TCP C0A83202 9C40 0A090064 0050 0A09000B 1F90 ESTABLISHED     899", "192.168.50.2:40000", "10.9.0.11:8080")]
    [InlineData("UDP fd00:0000:0000:0000:0000:0000:0000:0002 9C40 fd00::64 0050 fd00::b 1F90 UDP 30", "[fd00::2]:40000", "[fd00::b]:8080")]
    public void Connection_OfTheKernelsList_IsRead(string line, string client, string destination)
    {
        IpvsConnection connection = IpvsConnection.Parse(line)!;
        Assert.Equal((client, destination), (connection.Client.ToString(), connection.Destination.ToString()));
        Assert.Null(IpvsConnection.Parse("Pro FromIP   FPrt ToIP     TPrt DestIP   DPrt State       Expires PEName PEData"));
    }
}
