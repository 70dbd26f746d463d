// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;

namespace Load.MeshLoad;

/// <summary>The result of one request.</summary>
/// <param name="Error">The failure reason, or null on success.</param>
/// <param name="Duration">The time from starting to connect until the whole page was received.</param>
internal readonly record struct PageResult(string? Error, TimeSpan Duration);

/// <summary>Requests a page over a new connection.</summary>
internal static class PageRequest
{
    private const int MaxPageBytes = 8 * 1024;
    private static readonly byte[] Request = "GET / HTTP/1.0\r\nHost: web\r\n\r\n"u8.ToArray();

    /// <summary>Requests the page.</summary>
    /// <param name="maxTime">The timeout for receiving the whole page.</param>
    /// <param name="hold">How long to keep the connection open afterward.</param>
    /// <param name="httpsHost">The TLS host name, or null for plain HTTP.</param>
    public static async Task<PageResult> SendAsync(IPEndPoint server, TimeSpan maxTime, TimeSpan hold = default, string? httpsHost = null)
    {
        long start = Stopwatch.GetTimestamp();
        string step = "connection";
        byte[] page = ArrayPool<byte>.Shared.Rent(MaxPageBytes);
        try
        {
            using var limit = new CancellationTokenSource(maxTime);
            using var socket = new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(server, limit.Token);
            await using Stream stream = httpsHost is null ? new NetworkStream(socket) : new SslStream(new NetworkStream(socket));
            byte[] request = Request;
            if (stream is SslStream tls)
            {
                step = "handshake";
                await tls.AuthenticateAsClientAsync(new SslClientAuthenticationOptions { TargetHost = httpsHost }, limit.Token);
                request = Encoding.ASCII.GetBytes($"GET / HTTP/1.0\r\nHost: {httpsHost}\r\n\r\n");
            }

            step = "request";
            await stream.WriteAsync(request, limit.Token);
            step = "response";
            int length = 0;
            for (int read = 1; read > 0 && length < page.Length; length += read)
            {
                read = await stream.ReadAsync(page.AsMemory(length), limit.Token);
            }

            var result = new PageResult(FindProblem(page.AsSpan(0, length), server), Stopwatch.GetElapsedTime(start));
            await Task.Delay(hold, CancellationToken.None);
            return result;
        }
        catch (OperationCanceledException)
        {
            return Failed($"timed out after {maxTime.TotalSeconds:0.#} s");
        }
        catch (Exception e) when (e is SocketException or IOException or AuthenticationException)
        {
            return Failed((e.GetBaseException() as SocketException)?.SocketErrorCode.ToString() ?? e.Message);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(page);
        }

        PageResult Failed(string reason) => new($"{server} {step}: {reason}", Stopwatch.GetElapsedTime(start));
    }

    // Checks the length as well as the status, because a server that is shutting down may close the connection mid-response.
    private static string? FindProblem(ReadOnlySpan<byte> page, IPEndPoint server)
    {
        int end = page.IndexOf("\r\n\r\n"u8);
        string[] head = Encoding.ASCII.GetString(end < 0 ? page : page[..end]).Split("\r\n");
        if (end < 0 || head[0].Split(' ') is not [_, "200", ..])
        {
            return $"{server} response: '{head[0]}'";
        }

        int received = page.Length - end - 4;
        string? length = Array.Find(head, static l => l.StartsWith("Content-Length:", StringComparison.OrdinalIgnoreCase))?.Split(':')[1];
        return length is null || int.Parse(length, CultureInfo.InvariantCulture) == received
            ? null
            : $"{server} response: {received} of{length} bytes";
    }
}
