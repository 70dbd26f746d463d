// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace Swarm.Tests.Engines;

/// <summary>
/// A Unix socket proxy in front of a Docker Engine, which records requests and injects faults into them. It understands keep-alive and
/// upgraded connections. Thread-safe.
/// </summary>
public sealed partial class FaultyProxy : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Socket _listener = CreateSocket();
    private readonly ConcurrentQueue<ProxiedRequest> _forwarded = new();
    private readonly ConcurrentQueue<string> _dropped = new();
    private readonly List<Injection> _injections = [];
    private readonly string _enginePath;
    private readonly Task _accepting;

    /// <summary>Starts listening.</summary>
    /// <param name="path">The socket to create. Disposal deletes it.</param>
    /// <param name="engine">The engine's <c>unix://</c> address.</param>
    public FaultyProxy(string path, Uri engine)
    {
        _enginePath = engine.LocalPath;
        Endpoint = new Uri($"unix://{path}");
        _listener.Bind(new UnixDomainSocketEndPoint(path));
        _listener.Listen();
        _accepting = Task.Run(AcceptAsync);
    }

    /// <summary>Gets the address to use instead of the engine's.</summary>
    public Uri Endpoint { get; }

    /// <summary>Gets the requests that have reached the engine, in order.</summary>
    public IReadOnlyList<ProxiedRequest> Forwarded => [.. _forwarded];

    /// <summary>Gets or sets a callback that runs before each request is forwarded, which lets a test act at an exact moment.</summary>
    public Func<ProxiedRequest, Task>? BeforeRequest { get; set; }

    /// <summary>Counts the requests of one <see cref="ProxiedRequest.Kind"/> that have reached the engine.</summary>
    public int Count(string kind) => _forwarded.Count(request => request.Kind == kind);

    /// <summary>Applies a fault to the next requests of one <see cref="ProxiedRequest.Kind"/>.</summary>
    /// <param name="kind">The kind, such as <c>POST /containers/{id}/start</c>.</param>
    /// <param name="fault">The fault.</param>
    /// <param name="count">How many requests are affected.</param>
    /// <param name="skip">How many requests pass first.</param>
    /// <returns>A task that completes when the first affected request arrives.</returns>
    public Task Inject(string kind, ProxyFault fault, int count = 1, int skip = 0)
    {
        var injection = new Injection(kind, fault) { Remaining = count, Unaffected = skip };
        lock (_injections)
        {
            _injections.Add(injection);
        }

        return injection.Hit.Task;
    }

    /// <summary>
    /// Delivers the oldest request that <see cref="ProxyFault.DropRequest"/> has dropped, as if it had only been delayed. Uploads are not
    /// kept.
    /// </summary>
    /// <returns>The status code of the engine's response.</returns>
    public async Task<int> DeliverLateAsync()
    {
        if (!_dropped.TryDequeue(out string? request))
        {
            throw new InvalidOperationException("no request was dropped");
        }

        using Socket socket = CreateSocket();
        await socket.ConnectAsync(new UnixDomainSocketEndPoint(_enginePath), _stop.Token);
        var engine = new Peer(socket, _stop.Token);
        await engine.SendAsync(request);
        return int.Parse((await engine.ReadHeadAsync()).Split(' ')[1], CultureInfo.InvariantCulture);
    }

    /// <summary>Stops listening and closes all connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stop.Dispose();
    }

    private static Socket CreateSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    [GeneratedRegex(@"^(?<method>\S+) (/v[\d.]+)?(?<path>/[^? ]*)\??(?<query>\S*)")]
    private static partial Regex RequestLine { get; }

    private static string? FindHeader(string head, string name) =>
        head.Split("\r\n")
            .Where(line => line.StartsWith($"{name}:", StringComparison.OrdinalIgnoreCase))
            .Select(line => line[(name.Length + 1)..].Trim())
            .FirstOrDefault();

    private static long? FindLength(string head) =>
        FindHeader(head, "Content-Length") is { } length ? long.Parse(length, CultureInfo.InvariantCulture) : null;

    private static bool IsChunked(string head) => FindHeader(head, "Transfer-Encoding") is not null;

    // Returns true when the client sends another request.
    private static async Task<bool> ForwardRequestAsync(Peer client, Peer engine, string head, ProxyFault? fault)
    {
        bool isCut = fault is ProxyFault.Cut or ProxyFault.Stall && FindHeader(head, "Content-Type") == "application/x-tar";
        await engine.SendAsync(head);
        if (!await client.CopyBodyAsync(engine, IsChunked(head), FindLength(head) ?? 0, isCut))
        {
            await (fault == ProxyFault.Stall ? client.DiscardAsync() : Task.CompletedTask);
            throw new IOException("the request was cut");
        }

        if (FindHeader(head, "Upgrade") is null)
        {
            return await client.FillAsync() ? true : throw new IOException("the client closed the connection");
        }

        await client.CopyBodyAsync(engine, isChunked: false, length: null, isCut: false);
        engine.CloseOutput();
        return false;
    }

    // Returns whether the connection can carry another request.
    private static async Task<bool> ForwardResponseAsync(Peer client, Peer engine, string method, ProxyFault? fault)
    {
        string head = await engine.ReadHeadAsync();
        if (fault == ProxyFault.DropResponse)
        {
            return false;
        }

        if (fault != ProxyFault.Hang)
        {
            bool isCut = fault is not null;
            bool isEmpty = method == "HEAD" || head.Split(' ')[1] is "204" or "304" || FindLength(head) == 0;
            await client.SendAsync(isEmpty && isCut ? head[..(head.Length / 2)] : head);
            bool isWhole = isEmpty ? !isCut : await engine.CopyBodyAsync(client, IsChunked(head), FindLength(head), isCut);
            if (isWhole || fault == ProxyFault.Cut)
            {
                bool hasEnd = isEmpty || IsChunked(head) || FindLength(head) is not null;
                return isWhole && hasEnd && FindHeader(head, "Connection") != "close";
            }
        }

        await engine.DiscardAsync();
        await Task.Delay(Timeout.InfiniteTimeSpan, TimeProvider.System, client.Closing);
        return false;
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(ServeAsync(await _listener.AcceptAsync(_stop.Token)));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(Socket accepted)
    {
        using var closing = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        using Socket incoming = accepted;
        using Socket outgoing = CreateSocket();
        var client = new Peer(incoming, closing.Token);
        var engine = new Peer(outgoing, closing.Token);
        try
        {
            await outgoing.ConnectAsync(new UnixDomainSocketEndPoint(_enginePath), closing.Token);
            bool isOpen = await client.FillAsync();
            while (isOpen)
            {
                isOpen = await ExchangeAsync(client, engine);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            // One side closed the connection, or a fault ended it.
        }
        finally
        {
            await closing.CancelAsync();
        }
    }

    // Returns whether another request has arrived.
    private async Task<bool> ExchangeAsync(Peer client, Peer engine)
    {
        string head = await client.ReadHeadAsync();
        GroupCollection line = RequestLine.Match(head).Groups;
        var request = new ProxiedRequest(line["method"].Value, line["path"].Value, line["query"].Value);
        await (BeforeRequest?.Invoke(request) ?? Task.CompletedTask).WaitAsync(client.Closing);
        ProxyFault? fault = TakeFault(request.Kind);
        if (fault == ProxyFault.DropRequest)
        {
            if (!IsChunked(head))
            {
                _dropped.Enqueue(head + await client.ReadAsync(text => text.Length == (FindLength(head) ?? 0)));
            }

            return false;
        }

        // Both directions run at once, because the engine can respond in the middle of an upload.
        _forwarded.Enqueue(request);
        Task<bool> sending = ForwardRequestAsync(client, engine, head, fault);
        Task<bool> responding = ForwardResponseAsync(client, engine, request.Method, fault);

        // A program can stop reading the input of an upgraded connection while its output is still on the way. And behind a hung
        // proxy, the engine does not learn that the client has given up.
        if (FindHeader(head, "Upgrade") is null && fault != ProxyFault.Hang)
        {
            await await Task.WhenAny(sending, responding);
        }

        return await responding && await sending;
    }

    private ProxyFault? TakeFault(string kind)
    {
        lock (_injections)
        {
            if (_injections.Find(i => i.Kind == kind && i.Remaining > 0) is not { } injection || injection.Unaffected-- > 0)
            {
                return null;
            }

            injection.Remaining--;
            injection.Hit.TrySetResult();
            return injection.Fault;
        }
    }

    private sealed record Injection(string Kind, ProxyFault Fault)
    {
        public TaskCompletionSource Hit { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Remaining { get; set; }

        public int Unaffected { get; set; }
    }

    /// <summary>One side of a connection.</summary>
    private sealed class Peer(Socket socket, CancellationToken closing)
    {
        private readonly byte[] _buffer = new byte[64 << 10];
        private ReadOnlyMemory<byte> _unread;

        public CancellationToken Closing => closing;

        /// <summary>Waits for data, and returns false at the end of the stream.</summary>
        public async Task<bool> FillAsync()
        {
            if (_unread.IsEmpty)
            {
                _unread = _buffer.AsMemory(0, await socket.ReceiveAsync(_buffer, closing));
            }

            return !_unread.IsEmpty;
        }

        public Task<string> ReadHeadAsync() => ReadUntilAsync("\r\n\r\n");

        public Task SendAsync(string text) => SendAsync(Encoding.Latin1.GetBytes(text));

        public void CloseOutput() => socket.Shutdown(SocketShutdown.Send);

        public async Task DiscardAsync()
        {
            while (await FillAsync())
            {
                _unread = default;
            }
        }

        /// <summary>Copies a body, which lasts until the end of the stream if it has no length. Returns false if it was cut.</summary>
        public async Task<bool> CopyBodyAsync(Peer to, bool isChunked, long? length, bool isCut)
        {
            if (!isChunked)
            {
                return await CopyAsync(to, length, isCut);
            }

            long size;
            do
            {
                string line = await ReadUntilAsync("\r\n");
                size = long.Parse(line, NumberStyles.HexNumber, CultureInfo.InvariantCulture);
                await to.SendAsync(line);
                if (!await CopyAsync(to, size + "\r\n".Length, isCut))
                {
                    return false;
                }
            } while (size > 0);

            return true;
        }

        private async Task<bool> CopyAsync(Peer to, long? length, bool isCut)
        {
            long remaining = length ?? long.MaxValue;
            while (remaining > 0 && await FillAsync())
            {
                int count = (int)Math.Min(remaining, _unread.Length);
                await to.SendAsync(_unread[..(isCut ? count / 2 : count)]);
                if (isCut)
                {
                    return false;
                }

                _unread = _unread[count..];
                remaining -= count;
            }

            return remaining == 0 || length is null ? true : throw new EndOfStreamException();
        }

        private async Task SendAsync(ReadOnlyMemory<byte> data)
        {
            while (!data.IsEmpty)
            {
                int sent = await socket.SendAsync(data, closing);
                data = data[sent..];
            }
        }

        private Task<string> ReadUntilAsync(string end) =>
            ReadAsync(text => text.Length >= end.Length && text.ToString(text.Length - end.Length, end.Length) == end);

        public async Task<string> ReadAsync(Func<StringBuilder, bool> isComplete)
        {
            var text = new StringBuilder();
            while (!isComplete(text))
            {
                if (_unread.IsEmpty && !await FillAsync())
                {
                    throw new EndOfStreamException();
                }

                text.Append((char)_unread.Span[0]);
                _unread = _unread[1..];
            }

            return text.ToString();
        }
    }
}
