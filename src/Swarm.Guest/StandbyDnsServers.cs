// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Guest;

/// <summary>Runs a node's DNS servers from their last table while the node is down. <c>DnsStandby</c> is the node's side.</summary>
#pragma warning disable RS0030 // This is a whole program, which runs outside the event loop.
internal static class StandbyDnsServers
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(100);

    // Long enough for an upstream server to answer what has been forwarded.
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(2);

    public static void Run()
    {
        string program = Environment.ProcessPath!;
        if (ReadLastTable() is not { } bytes)
        {
            return;
        }

        DnsTable table = DnsTable.Parse(bytes);
        List<DnsServer> servers = [.. table.Servers.Select(Start)];
        while (File.Exists(program))
        {
            if (!table.Namespaces.Any(File.Exists))
            {
                return;
            }

            Thread.Sleep(CheckInterval);
        }

        servers.ForEach(static server => server.StopReceiving());
        Thread.Sleep(DrainTime);
    }

    // Returns when the node closes the pipe, which a crash can do in the middle of a table.
    private static byte[]? ReadLastTable()
    {
        using var pipe = new FileStream(new(0, ownsHandle: false), FileAccess.Read, bufferSize: 0);
        byte[] length = new byte[sizeof(int)];
        byte[]? last = null;
        while (TryRead(length))
        {
            byte[] next = new byte[BitConverter.ToInt32(length)];
            last = TryRead(next) ? next : last;
        }

        return last;

        bool TryRead(byte[] buffer) => pipe.ReadAtLeast(buffer, buffer.Length, throwOnEndOfStream: false) == buffer.Length;
    }

    private static DnsServer Start(DnsTableEntry entry)
    {
        var options = new DnsServerOptions
        {
            Random = FillRandom,
            MaxUdpBytes = entry.MaxUdpBytes,
            Upstreams = entry.Upstreams,
            CreateSocket = entry.ForwardingAddress is { } source
                ? (type, protocol) => CreateSocketBeside(entry.Udp, source, type, protocol)
                : null,
        };
        return new DnsServer(Adopt(entry.Udp), Adopt(entry.Tcp), entry.Zone, options) { ClientZones = entry.ClientZones };

        static Socket Adopt(int fd) => new(new SafeSocketHandle(fd, ownsHandle: true));
    }

    // RandomNumberGenerator would load OpenSSL, which a static executable can't.
    private static unsafe void FillRandom(Span<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            _ = LibC.getrandom(start, bytes.Length, 0);
        }
    }

    // Creates a socket in the network namespace of another. Only a thread that ends right away enters that.
    private static unsafe Socket CreateSocketBeside(int other, IPAddress source, SocketType type, ProtocolType protocol)
    {
        const int getNamespace = 0x894C;
        Socket? socket = null;
        var thread = new Thread(() =>
        {
            int network = LibC.ioctl(other, getNamespace, null);
            try
            {
                if (LibC.setns(network, 0) == 0)
                {
                    socket = new Socket(source.AddressFamily, type, protocol);
                    socket.Bind(new IPEndPoint(source, 0));
                }
            }
            catch (SocketException)
            {
                socket?.Dispose();
                socket = null;
            }

            _ = LibC.close(network);
        });
        thread.Start();
        thread.Join();
        return socket ?? throw new SocketException((int)SocketError.NetworkUnreachable);
    }
}
