// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Swarm.Networking.Dns;

namespace Swarm.Networking.Tests.Dns;

/// <summary>A DNS server at 127.0.0.11 in a network namespace, as tasks see it, and its clients.</summary>
internal sealed class DnsHost : IAsyncDisposable
{
    private static readonly IPEndPoint Address = new(IPAddress.Parse("127.0.0.11"), 53);
    private readonly NetworkNamespace _namespace = NetworkNamespace.Create();

    public DnsHost(DnsZone zone, Action<DnsServerOptions>? set = null)
    {
        RunInside("ip link set lo up");
        (Socket udp, Socket tcp) = _namespace.Run(static () => DnsServer.Listen(Address));
        Server = new DnsServer(udp, tcp, zone, Options(set));
    }

    public DnsServer Server { get; }

    public static DnsServerOptions Options(Action<DnsServerOptions>? set = null)
    {
        var random = new Random(7);
        var options = new DnsServerOptions
        {
            Random = bytes =>
            {
                lock (random)
                {
                    random.NextBytes(bytes);
                }
            },
        };
        set?.Invoke(options);
        return options;
    }

    /// <summary>Runs a shell command in the namespace and returns its output.</summary>
    public string RunInside(string command)
    {
        using Process process = _namespace.Run(() =>
            Process.Start(new ProcessStartInfo("sh", ["-c", command]) { RedirectStandardOutput = true })!
        );
        string output = process.StandardOutput.ReadToEndAsync().WaitAsync(TestLimits.Hang).GetAwaiter().GetResult();
        process.WaitForExit();
        return process.ExitCode == 0 ? output : throw new InvalidOperationException($"'{command}' ended with {process.ExitCode}: {output}");
    }

    /// <summary>Creates a socket in the namespace, optionally bound to a source address, and connects it to the server.</summary>
    public Socket Connect(ProtocolType protocol, IPAddress? from = null) =>
        _namespace.Run(() =>
        {
            var socket = new Socket(
                AddressFamily.InterNetwork,
                protocol == ProtocolType.Tcp ? SocketType.Stream : SocketType.Dgram,
                protocol
            );
            if (from is not null)
            {
                socket.Bind(new IPEndPoint(from, 0));
            }

            socket.ReceiveTimeout = (int)TestLimits.Hang.TotalMilliseconds;
            socket.Connect(Address);
            return socket;
        });

    /// <summary>Sends a query over UDP.</summary>
    public async Task<byte[]> AskAsync(byte[] query)
    {
        using Socket socket = Connect(ProtocolType.Udp);
        await socket.SendAsync(query);
        return await ReceiveAsync(socket);
    }

    public static async Task<byte[]> ReceiveAsync(Socket udp)
    {
        byte[] answer = new byte[65535];
        return answer[..await udp.ReceiveAsync(answer).WaitAsync(TestLimits.Hang)];
    }

    /// <summary>Adds the TCP length prefix to a message.</summary>
    public static byte[] Framed(ReadOnlySpan<byte> message)
    {
        byte[] framed = new byte[2 + message.Length];
        BinaryPrimitives.WriteUInt16BigEndian(framed, (ushort)message.Length);
        message.CopyTo(framed.AsSpan(2));
        return framed;
    }

    /// <summary>Reads the next message from a TCP connection. Returns an empty array if the connection was closed.</summary>
    public static async Task<byte[]> ReadFramedAsync(Socket tcp)
    {
        using var stream = new NetworkStream(tcp);
        byte[] length = new byte[2];
        if (await stream.ReadAtLeastAsync(length, 2, throwOnEndOfStream: false).AsTask().WaitAsync(TestLimits.Hang) < 2)
        {
            return [];
        }

        byte[] message = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
        await stream.ReadExactlyAsync(message).AsTask().WaitAsync(TestLimits.Hang);
        return message;
    }

    public async ValueTask DisposeAsync()
    {
        await Server.DisposeAsync().AsTask().WaitAsync(TestLimits.Hang);
        _namespace.Dispose();
    }
}
