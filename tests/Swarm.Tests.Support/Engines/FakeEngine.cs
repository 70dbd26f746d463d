// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;

namespace Swarm.Tests.Engines;

/// <summary>
/// A fake Docker Engine with test-defined responses. It listens on a Unix socket or TCP, optionally with TLS, and serves one request per
/// connection.
/// </summary>
internal sealed class FakeEngine : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-").FullName;
    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentBag<Task> _connectionTasks = [];
    private readonly Func<FakeCall, Task> _handler;
    private readonly SslServerAuthenticationOptions? _tls;
    private readonly bool _isTcp;
    private readonly string _host;
    private readonly int _port;
    private Socket? _listener;
    private Task _accepting = Task.CompletedTask;

    public FakeEngine(Func<FakeCall, Task> answer, bool isTcp = false, SslServerAuthenticationOptions? tls = null)
    {
        _handler = answer;
        _tls = tls;

        // Docker Engine doesn't use a Unix socket on Windows.
        _isTcp = isTcp || tls is not null || OperatingSystem.IsWindows();
        _host = isTcp || tls is not null ? "localhost" : "127.0.0.1";
        _port = _isTcp ? TestPorts.Take() : 0;
        Open();
    }

    public Uri Endpoint => new(_isTcp ? $"tcp://{_host}:{_port}" : "unix://" + SocketPath);

    /// <summary>Gets the failure reason that a client reports while this engine is closed.</summary>
    public string ClosedReason => _isTcp ? "nothing is listening on this port" : "the socket does not exist";

    public ConcurrentQueue<FakeCall> Calls { get; } = new();

    /// <summary>The API version that the engine reports.</summary>
    public string ApiVersion { get; init; } = "1.41";

    public string OldestApiVersion { get; set; } = "1.12";

    public bool HangsOnVersion { get; init; }

    public bool IsPodman { get; init; }

    private string SocketPath => Path.Combine(_directory, "s");

    public void Open()
    {
        File.Delete(SocketPath);
        _listener = _isTcp
            ? new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
            : new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        _listener.Bind(_isTcp ? new IPEndPoint(IPAddress.Loopback, _port) : new UnixDomainSocketEndPoint(SocketPath));
        _listener.Listen();
        _accepting = AcceptAsync(_listener);
    }

    /// <summary>Stops accepting connections. Existing connections stay open.</summary>
    public async Task CloseAsync()
    {
        _listener!.Dispose();
        await _accepting;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await CloseAsync();
        await Task.WhenAll(_connectionTasks);
        _stop.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private async Task AcceptAsync(Socket listener)
    {
        try
        {
            while (true)
            {
                _connectionTasks.Add(HandleConnectionAsync(await listener.AcceptAsync(_stop.Token)));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException or ObjectDisposedException)
        {
            // The engine was closed.
        }
    }

    private async Task HandleConnectionAsync(Socket socket)
    {
        await using var plain = new NetworkStream(socket, ownsSocket: true);
        await using Stream stream = _tls is null ? plain : new SslStream(plain);
        try
        {
            if (stream is SslStream secured)
            {
                await secured.AuthenticateAsServerAsync(_tls!, _stop.Token);
            }

            FakeCall? call = await FakeCall.ReadAsync(stream, _stop.Token);
            if (call is null)
            {
                return;
            }

            Calls.Enqueue(call);
            if (call.Path == "/version" && !HangsOnVersion)
            {
                string components = IsPodman ? ""","Components":[{"Name":"Podman Engine"}]""" : "";
                await call.JsonAsync(
                    $$"""{"Version":"20.10","ApiVersion":"{{ApiVersion}}","MinAPIVersion":"{{OldestApiVersion}}"{{components}}}"""
                );
                return;
            }

            await _handler(call);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or ObjectDisposedException or AuthenticationException)
        {
            // The client disconnected or the test finished.
        }
    }
}

/// <summary>One request and its response.</summary>
internal sealed class FakeCall
{
    private readonly Stream _stream;

    private FakeCall(Stream stream, string head, CancellationToken stop)
    {
        _stream = stream;
        Stop = stop;
        string[] lines = head.Split("\r\n");
        string[] first = lines[0].Split(' ');
        Method = first[0];
        string[] target = first[1].Split('?', 2);
        Version = target[0].StartsWith("/v1.", StringComparison.Ordinal) ? target[0].Split('/')[1] : null;
        Path = Version is null ? target[0] : target[0][(Version.Length + 1)..];
        Query = target.Length > 1 ? WebUtility.UrlDecode(target[1]) : "";
        Headers = lines
            .Skip(1)
            .Select(static line => line.Split(':', 2))
            .Where(static pair => pair.Length == 2)
            .GroupBy(static pair => pair[0].Trim(), static pair => pair[1].Trim(), StringComparer.OrdinalIgnoreCase)
            .ToDictionary(static header => header.Key, static header => string.Join('\n', header), StringComparer.OrdinalIgnoreCase);
    }

    public string Method { get; }

    public string? Version { get; }

    public string Path { get; }

    public string Query { get; }

    /// <summary>The request headers. Values of a repeated header are joined with newlines.</summary>
    public IReadOnlyDictionary<string, string> Headers { get; }

    public string Body { get; private set; } = "";

    /// <summary>Canceled when the engine is disposed.</summary>
    public CancellationToken Stop { get; }

    public static async Task<FakeCall?> ReadAsync(Stream stream, CancellationToken stop)
    {
        if (await WaitUntilAsync(stream, "\r\n\r\n", stop) is not { } head)
        {
            return null;
        }

        var call = new FakeCall(stream, head, stop);
        if (call.Headers.TryGetValue("Content-Length", out string? length))
        {
            call.Body = await TakeAsync(stream, int.Parse(length, CultureInfo.InvariantCulture), stop);
        }
        else if (call.Headers.ContainsKey("Transfer-Encoding"))
        {
            int size;
            do
            {
                string line = await WaitUntilAsync(stream, "\r\n", stop) ?? throw new IOException("The client has closed the connection.");
                size = int.Parse(line.Trim(), NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                call.Body += await TakeAsync(stream, size, stop);
                await WaitUntilAsync(stream, "\r\n", stop);
            } while (size > 0);
        }

        return call;
    }

    public Task NoContentAsync() => RawAsync("HTTP/1.1 204 X\r\nConnection: close\r\n\r\n");

    public Task JsonAsync(string body, int status = 200) =>
        RawAsync(
            $"HTTP/1.1 {status} X\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: {Encoding.UTF8.GetByteCount(body)}\r\n\r\n{body}"
        );

    public Task RejectAsync(int status, string message) => JsonAsync($$"""{"message":"{{message}}"}""", status);

    public async Task RawAsync(string bytes)
    {
        await _stream.WriteAsync(Encoding.UTF8.GetBytes(bytes), Stop);
        await _stream.FlushAsync(Stop);
    }

    /// <summary>Starts a chunked response.</summary>
    public Task BeginAsync(string type = "application/json") =>
        RawAsync($"HTTP/1.1 200 OK\r\nContent-Type: {type}\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n");

    public async Task ChunkAsync(ReadOnlyMemory<byte> bytes)
    {
        await RawAsync($"{bytes.Length:x}\r\n");
        await _stream.WriteAsync(bytes, Stop);
        await RawAsync("\r\n");
    }

    public Task ChunkAsync(string text) => ChunkAsync(Encoding.UTF8.GetBytes(text));

    /// <summary>Sends a JSON string of the given size, in chunks of 1 MiB that each end with the separator.</summary>
    public async Task FloodAsync(int mebibytes, string separator = "")
    {
        byte[] chunk = Encoding.UTF8.GetBytes(separator.PadLeft(1 << 20, 'x'));
        await BeginAsync();
        await ChunkAsync("{\"Name\":\"");
        for (int i = 0; i < mebibytes; i++)
        {
            await ChunkAsync(chunk);
        }

        await ChunkAsync("\"}");
        await EndAsync();
    }

    public Task EndAsync() => RawAsync("0\r\n\r\n");

    /// <summary>Reads the given number of bytes following the request, as UTF-8 text.</summary>
    public Task<string> ReadTextAsync(int length) => TakeAsync(_stream, length, Stop);

    /// <summary>Reads everything following the request until the client closes its side of the connection.</summary>
    public async Task<string> ReadToEndAsync()
    {
        using var reader = new StreamReader(_stream, leaveOpen: true);
        return await reader.ReadToEndAsync(Stop);
    }

    /// <summary>Hangs until the engine is disposed.</summary>
    public Task HangAsync() => Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, Stop);

    private static async Task<string?> WaitUntilAsync(Stream stream, string end, CancellationToken stop)
    {
        var text = new StringBuilder();
        byte[] one = new byte[1];
        while (!text.ToString().EndsWith(end, StringComparison.Ordinal))
        {
            if (await stream.ReadAsync(one, stop) == 0)
            {
                return null;
            }

            text.Append((char)one[0]);
        }

        return text.ToString();
    }

    private static async Task<string> TakeAsync(Stream stream, int size, CancellationToken stop)
    {
        byte[] bytes = new byte[size];
        await stream.ReadExactlyAsync(bytes, stop);
        return Encoding.UTF8.GetString(bytes);
    }
}
