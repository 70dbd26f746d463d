// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Networking;

namespace Swarm.Tests.Overlays;

/// <summary>
/// A server that listens on all addresses in a network namespace and answers each TCP line or UDP datagram with its name and the client's
/// address.
/// </summary>
internal sealed class TaskServer : IDisposable
{
    public const int Port = 8080;
    private readonly CancellationTokenSource _stop = new();
    private readonly Socket _tcp;
    private readonly Socket _udp;
    private int _responseCount;
    private int _connections;
    private int _waiting;

    public TaskServer(string name, NetworkNamespace ns)
    {
        Name = name;
        (_tcp, _udp) = ns.Run(static () =>
        {
            var tcp = new Socket(AddressFamily.InterNetworkV6, SocketType.Stream, ProtocolType.Tcp) { DualMode = true };
            tcp.Bind(new IPEndPoint(IPAddress.IPv6Any, Port));
            tcp.Listen(1000);
            var udp = new Socket(AddressFamily.InterNetworkV6, SocketType.Dgram, ProtocolType.Udp) { DualMode = true };
            udp.Bind(new IPEndPoint(IPAddress.IPv6Any, Port));
            return (tcp, udp);
        });
        StartServing();
        _ = RespondToDatagramsAsync();
    }

    public string Name { get; }

    /// <summary>The number of responses sent.</summary>
    public int ResponseCount => Volatile.Read(ref _responseCount);

    /// <summary>Whether there are no open or pending connections.</summary>
    public bool IsIdle => !_tcp.Poll(0, SelectMode.SelectRead) && Volatile.Read(ref _connections) == 0;

    public void Dispose()
    {
        _stop.Cancel();
        _tcp.Dispose();
        _udp.Dispose();
    }

    private static IPAddress Plain(EndPoint? client)
    {
        IPAddress address = ((IPEndPoint)client!).Address;
        return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
    }

    // Use blocking I/O with a thread per connection, which is three times faster than async I/O on kernels with slow system calls.
    private void StartServing()
    {
        Interlocked.Increment(ref _waiting);
        new Thread(Serve) { IsBackground = true, Name = Name }.Start();
    }

    private void Serve()
    {
        try
        {
            while (true)
            {
                using Socket client = _tcp.Accept();
                Interlocked.Increment(ref _connections);
                if (Interlocked.Decrement(ref _waiting) == 0)
                {
                    StartServing();
                }

                Respond(client);
                Interlocked.Decrement(ref _connections);
                Interlocked.Increment(ref _waiting);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The server was stopped.
        }
    }

    private void Respond(Socket client)
    {
        try
        {
            byte[] response = Encoding.ASCII.GetBytes($"{Name} {Plain(client.RemoteEndPoint)}\n");
            byte[] line = new byte[100];
            while (client.Receive(line) > 0)
            {
                Interlocked.Increment(ref _responseCount);
                client.Send(response);
            }
        }
        catch (SocketException)
        {
            // The client closed the connection.
        }
    }

    private async Task RespondToDatagramsAsync()
    {
        try
        {
            byte[] datagram = new byte[2000];
            while (true)
            {
                SocketReceiveFromResult received = await _udp.ReceiveFromAsync(
                    datagram,
                    SocketFlags.None,
                    new IPEndPoint(IPAddress.IPv6Any, 0),
                    _stop.Token
                );
                Interlocked.Increment(ref _responseCount);
                await _udp.SendToAsync(Encoding.ASCII.GetBytes($"{Name} {Plain(received.RemoteEndPoint)}\n"), received.RemoteEndPoint);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The server was stopped.
        }
    }
}
