// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Swarm.EngineApi.Tests.Forwarding;

/// <summary>A client that sends raw bytes, because HTTP clients cannot half-close a connection.</summary>
internal sealed class RawClient : IDisposable
{
    private readonly CancellationTokenSource _limit = new(TestLimits.Hang);
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public static async Task<RawClient> ConnectAsync(Uri address)
    {
        var client = new RawClient();
        await client._socket.ConnectAsync(IPAddress.Loopback, address.Port, client._limit.Token);
        return client;
    }

    public async Task SendAsync(string text) => await _socket.SendAsync(Encoding.UTF8.GetBytes(text), _limit.Token);

    /// <summary>Sends a connection upgrade request, as the Docker CLI does.</summary>
    public Task SendUpgradeAsync(string path, string body = "", string protocol = "tcp") =>
        SendAsync(
            $"POST {path} HTTP/1.1\r\nHost: api.moby.localhost\r\nConnection: Upgrade\r\nUpgrade: {protocol}\r\n"
                + $"Content-Type: application/json\r\nContent-Length: {body.Length}\r\n\r\n{body}"
        );

    /// <summary>Half-closes the connection. The client can still receive.</summary>
    public void EndInput() => _socket.Shutdown(SocketShutdown.Send);

    /// <summary>Reads up to a terminator, such as the end of the headers.</summary>
    public async Task<string> ReadUntilAsync(string end)
    {
        var text = new StringBuilder();
        byte[] one = new byte[1];
        while (!text.ToString().EndsWith(end, StringComparison.Ordinal))
        {
            Assert.Equal(1, await _socket.ReceiveAsync(one, _limit.Token));
            text.Append((char)one[0]);
        }

        return text.ToString();
    }

    /// <summary>Reads until the server closes the connection.</summary>
    public async Task<string> ReadToEndAsync()
    {
        // A stream can't be created over a half-closed socket.
        var text = new List<byte>();
        byte[] buffer = new byte[4096];
        while (await _socket.ReceiveAsync(buffer, _limit.Token) is var count and > 0)
        {
            text.AddRange(buffer.AsSpan(0, count));
        }

        return Encoding.UTF8.GetString([.. text]);
    }

    public void Dispose()
    {
        _socket.Dispose();
        _limit.Dispose();
    }
}
