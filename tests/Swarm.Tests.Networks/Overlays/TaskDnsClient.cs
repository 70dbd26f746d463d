// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Networking;

namespace Swarm.Tests.Overlays;

/// <summary>A minimal DNS client that stands in for a task's system resolver.</summary>
internal static class TaskDnsClient
{
    private static readonly IPAddress TaskServer = IPAddress.Parse("127.0.0.11");

    /// <summary>Resolves a name to IPv4 addresses.</summary>
    /// <param name="from">The client's network namespace.</param>
    /// <param name="server">The DNS server address. Defaults to the embedded server in the task's namespace.</param>
    public static async Task<IReadOnlyList<IPAddress>> ResolveAsync(NetworkNamespace from, string name, IPAddress? server = null)
    {
        using Socket socket = from.Run(static () => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
        await socket.ConnectAsync(server ?? TaskServer, 53);
        IEnumerable<byte> labels = name.Split('.').SelectMany(static l => (byte[])[(byte)l.Length, .. Encoding.ASCII.GetBytes(l)]);
        byte[] question = [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, .. labels, 0, 0, 1, 0, 1];
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        await socket.SendAsync(question, limit.Token);
        byte[] answer = new byte[512];
        int length = await socket.ReceiveAsync(answer, limit.Token);

        // Each A record is 16 bytes long and ends with the 4-byte address.
        var addresses = new List<IPAddress>();
        for (int end = question.Length, i = 0; i < answer[7]; i++)
        {
            end += 16;
            Assert.True(end <= length);
            addresses.Add(new IPAddress(answer.AsSpan(end - 4, 4)));
        }

        return addresses;
    }
}
