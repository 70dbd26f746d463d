// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Xunit;

namespace Swarm.Tests;

/// <summary>
/// An HTTP server that closes the connection instead of responding, which is when .NET resends a request. It does answer GET requests, and
/// keeps their connections open so that clients pool them.
/// </summary>
internal sealed class DroppingServer : IAsyncDisposable
{
    /// <summary>The methods that must never be sent twice.</summary>
    public static readonly string[] Methods = ["POST", "PATCH", "PUT", "DELETE", "PURGE"];

    // What follows the Host header. HttpClient cannot send all of these, and would resend some itself.
    private static readonly string[] Endings =
    [
        "\r\n",
        "Content-Length: 0\r\n\r\n",
        "Content-Length: 2\r\n\r\n{}",
        "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n{}",
        "Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n",
    ];

    private readonly TcpListener _listener = new(IPAddress.Loopback, TestPorts.Take());
    private readonly CancellationTokenSource _stop = new();
    private readonly bool _crashes;
    private readonly Task _accepting;

    /// <param name="crashes">Whether the first dropped request also closes the port.</param>
    public DroppingServer(bool crashes = false)
    {
        _crashes = crashes;
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _accepting = AcceptAsync();
    }

    public int Port { get; }

    /// <summary>Gets the last path segment of each dropped request.</summary>
    public ConcurrentQueue<string> Dropped { get; } = new();

    /// <summary>Sends a request to a proxy without any retries, and returns the status code.</summary>
    public static async Task<string> SendAsync(int port, string method, string path, string ending = "\r\n")
    {
        using var limit = new CancellationTokenSource(TestLimits.Hang);
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, port, limit.Token);
        byte[] request = Encoding.ASCII.GetBytes($"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{ending}");
        await client.GetStream().WriteAsync(request, limit.Token);
        using var reader = new StreamReader(client.GetStream());
        while (await reader.ReadLineAsync(limit.Token) is { } line)
        {
            if (line.Split(' ') is ["HTTP/1.1", not "100" and var status, ..])
            {
                return status;
            }
        }

        return "";
    }

    /// <summary>Checks that a proxy delivers each kind of request to this server once, on new and on pooled connections.</summary>
    /// <param name="port">The proxy's port.</param>
    /// <param name="prefix">A path that the proxy forwards to this server.</param>
    /// <param name="status">The proxy's status for a lost response.</param>
    public async Task AssertProxySendsOnceAsync(int port, string prefix, string status)
    {
        List<string> sent = [];
        foreach (string method in Methods)
        {
            for (int i = 0; i < 2 * Endings.Length; i++)
            {
                if (i % 2 == 1)
                {
                    Assert.Equal("200", await SendAsync(port, "GET", $"{prefix}/warm"));
                }

                sent.Add($"{method}-{i}");
                Assert.Equal((sent[^1], status), (sent[^1], await SendAsync(port, method, $"{prefix}/{sent[^1]}", Endings[i / 2])));
            }
        }

        Assert.Equal(sent, Dropped);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(ServeAsync(await _listener.AcceptSocketAsync(_stop.Token)));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or InvalidOperationException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        using var reader = new StreamReader(stream);
        try
        {
            while (await reader.ReadLineAsync(_stop.Token) is { } first)
            {
                while (await reader.ReadLineAsync(_stop.Token) is { Length: > 0 })
                {
                    // Skip the headers.
                }

                if (first.StartsWith("GET ", StringComparison.Ordinal))
                {
                    await stream.WriteAsync("HTTP/1.1 200 OK\r\nApi-Version: 1.41\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), _stop.Token);
                    continue;
                }

                Dropped.Enqueue(first.Split(' ')[1].Split('/', StringSplitOptions.RemoveEmptyEntries)[^1].Split('?')[0]);
                if (_crashes)
                {
                    _listener.Stop();
                }

                // Closing with unread data would reset the connection, and .NET does not resend after a reset.
                socket.Shutdown(SocketShutdown.Send);
                await reader.ReadToEndAsync(_stop.Token);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException or SocketException)
        {
            // The client disconnected or the test finished.
        }
    }
}
