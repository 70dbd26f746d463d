// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

/// <summary>Tests that the server doesn't allocate. Runs in isolation because allocations are counted for the whole process.</summary>
[CollectionDefinition(nameof(DnsAllocationTests), DisableParallelization = true)]
[Collection(nameof(DnsAllocationTests))]
[Level(TestLevel.Long)]
[Needs(TestMachine.Root, "ip", "iptables", "nft")]
public sealed class DnsAllocationTests
{
    private const int Questions = 5000;

    // Less than the smallest object, which is 24 bytes. It isn't 0 because the runtime allocates a few objects when code first runs.
    private const int MaxBytesOfAQuestion = 10;

    [Fact]
    public async Task Server_AnswersOwnNames_WithoutAllocating()
    {
        var zone = new DnsZone([new DnsNetwork("n", [new DnsService("web", []) { VirtualAddresses = [IPAddress.Parse("10.0.0.1")] }])]);
        await using var host = new DnsHost(zone);
        using Socket client = host.Connect(ProtocolType.Udp);
        byte[] question = DnsText.Query("web"),
            answer = new byte[512];
        Ask(client, question, answer);
        long before = GC.GetTotalAllocatedBytes(precise: true);
        Ask(client, question, answer);
        Assert.InRange(GC.GetTotalAllocatedBytes(precise: true) - before, 0, Questions * MaxBytesOfAQuestion);
        Assert.Equal(2 * Questions, host.Server.Statistics.Answered);
    }

    private static void Ask(Socket client, byte[] question, byte[] answer)
    {
        for (int i = 0; i < Questions; i++)
        {
            client.Send(question);
            client.Receive(answer);
        }
    }
}
