// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace WebReplica;

/// <summary>Serves a single HTTP request per connection.</summary>
internal static class HttpConnection
{
    private const int MaxHeadBytes = 8 * 1024;
    private const int TimeoutMilliseconds = 5_000;
    private static int s_open;

    /// <summary>Gets whether any client is waiting for a response.</summary>
    public static bool AnyOpen => Volatile.Read(ref s_open) > 0;

    /// <summary>Counts a connection as open. Call it before <see cref="Serve"/>.</summary>
    public static void Open() => Interlocked.Increment(ref s_open);

    public static void Serve(Socket socket)
    {
        using (socket)
        {
            try
            {
                socket.ReceiveTimeout = socket.SendTimeout = TimeoutMilliseconds;
                string? request = ReadRequestLine(socket);
                (int status, string body, int? exitCode) = Answer(request?.Split(' '), (socket.RemoteEndPoint as IPEndPoint)?.Address);
                Console.WriteLine($"{request ?? "(no request)"} -> {status}");
                Send(socket, status, body);
                if (exitCode is { } code)
                {
                    socket.Shutdown(SocketShutdown.Send);
                    Environment.Exit(code);
                }
            }
            catch (SocketException e)
            {
                Console.Error.WriteLine($"connection lost: {e.SocketErrorCode}");
            }
            finally
            {
                Interlocked.Decrement(ref s_open);
            }
        }
    }

    private static (int Status, string Body, int? ExitCode) Answer(string[]? request, IPAddress? client)
    {
        if (request is not [var method, var target, ['H', 'T', 'T', 'P', '/', '1', '.', ..]])
        {
            return (400, "expected an HTTP/1 request\n", null);
        }

        if (method is not "GET")
        {
            return (405, "only GET is supported\n", null);
        }

        const string exit = "/exit?code=";
        if (target.StartsWith(exit, StringComparison.Ordinal))
        {
            return int.TryParse(target.AsSpan(exit.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int code) && code <= 255
                ? (200, $"exiting with code {code}\n", code)
                : (400, "the exit code must be from 0 to 255\n", null);
        }

        return target switch
        {
            "/" => (200, Page(client), null),
            "/healthz" => (200, "ok\n", null),
            _ => (404, "not found: use /, /healthz or /exit?code=N\n", null),
        };
    }

    private static string Page(IPAddress? client)
    {
        return $"service {Variable("SERVICE_NAME")}\ntask {Variable("TASK_ID")}\nslot {Variable("TASK_SLOT")}\n"
            + $"node {Variable("NODE_ID")}\npid {Environment.ProcessId}\nclient {client}\n";

        static string Variable(string name) => Environment.GetEnvironmentVariable($"SWARM_{name}") is { Length: > 0 } value ? value : "-";
    }

    // Read through the blank line that follows the headers, so the response isn't sent before the request is complete.
    private static string? ReadRequestLine(Socket socket)
    {
        byte[] head = new byte[MaxHeadBytes];
        int length = 0;
        while (length < head.Length)
        {
            int read = socket.Receive(head, length, head.Length - length, SocketFlags.None);
            length += read;
            if (read == 0 || head.AsSpan(0, length).IndexOf("\r\n\r\n"u8) >= 0)
            {
                break;
            }
        }

        int end = head.AsSpan(0, length).IndexOf("\r\n"u8);
        return end < 0 ? null : Encoding.Latin1.GetString(head, 0, end);
    }

    private static void Send(Socket socket, int status, string body)
    {
        byte[] text = Encoding.UTF8.GetBytes(body);
        string reason = status switch
        {
            200 => "OK",
            400 => "Bad Request",
            404 => "Not Found",
            _ => "Method Not Allowed",
        };
        string head =
            $"HTTP/1.1 {status} {reason}\r\nContent-Type: text/plain; charset=utf-8\r\n"
            + $"Content-Length: {text.Length}\r\nConnection: close\r\n\r\n";
        socket.Send(Encoding.ASCII.GetBytes(head));
        socket.Send(text);
    }
}
