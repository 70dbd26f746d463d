// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Tests;

/// <summary>Reserves TCP ports on 127.0.0.1 for processes that a test starts later. This type is thread-safe.</summary>
/// <remarks>
/// Test processes run concurrently, possibly as different users. To reserve TCP port N, a process binds UDP port N - <see cref="Count"/>
/// and holds it until exit. All ports are below Linux's ephemeral range.
/// </remarks>
internal static class TestPorts
{
    private const int First = 21_000;
    private const int Count = 9_000;

    private static readonly List<UdpClient> Claims = [];
    private static int s_next = (int)(Environment.ProcessId * 97L % Count);

    /// <summary>Reserves a free port that no other test will receive.</summary>
    public static int Take()
    {
        for (int i = 0; i < Count; i++)
        {
            int port = First + (int)((uint)Interlocked.Increment(ref s_next) % Count);
            try
            {
                var claim = new UdpClient(new IPEndPoint(IPAddress.Loopback, port - Count));
                using var listener = new TcpListener(IPAddress.Loopback, port);
                listener.Start();
                lock (Claims)
                {
                    Claims.Add(claim);
                }

                return port;
            }
            catch (SocketException)
            {
                // Another test or program uses this port.
            }
        }

        throw new InvalidOperationException($"no port from {First} to {First + Count - 1} is free");
    }

    /// <summary>Reserves a range of consecutive ports and returns the first.</summary>
    public static int TakeConsecutive(int count)
    {
        int first = Take();
        int last = first;
        while (last - first + 1 < count)
        {
            int next = Take();
            first = next == last + 1 ? first : next;
            last = next;
        }

        return first;
    }
}
