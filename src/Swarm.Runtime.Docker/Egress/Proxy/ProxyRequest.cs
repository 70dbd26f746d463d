// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Reason = Swarm.Api.Ext.EgressRefusal.Types.Reason;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>A plain HTTP request. Only its own body is forwarded after it, so a second request can't ask the server for another host.</summary>
internal sealed class ProxyRequest
{
    private const string Scheme = "http://";
    private const string WebSocketScheme = "ws://";
    private const string SecureScheme = "https://";

    private readonly HttpHead _head;
    private readonly string _method;
    private readonly string _version;
    private readonly string _path = "";
    private readonly bool _isChunked;
    private readonly bool _isSecure;
    private readonly long _length;

    /// <param name="tunnel">The destination of the CONNECT request that this one is inside, if any.</param>
    /// <exception cref="ProxyException">The request is malformed, or its length is ambiguous (RFC 9112, section 6.3).</exception>
    public ProxyRequest(HttpHead head, Destination? tunnel)
    {
        if (
            head.StartLine.Split(' ') is not [string method, string target, ("HTTP/1.0" or "HTTP/1.1") and string version]
            || !HttpHead.IsToken(method)
            || target.Contains('\t', StringComparison.Ordinal)
        )
        {
            throw ProxyException.Invalid("only HTTP/1 and TLS are supported");
        }

        _head = head;
        _method = method;
        _version = version;
        if (target.StartsWith(WebSocketScheme, StringComparison.OrdinalIgnoreCase))
        {
            target = Scheme + target[WebSocketScheme.Length..];
        }

        if (tunnel is null && IsConnect)
        {
            Destination = Destination.Parse(target);
        }
        else if (tunnel is null && target.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase))
        {
            string authority = target[Scheme.Length..].Split('/', '?')[0];
            string rest = target[(Scheme.Length + authority.Length)..];
            Destination = Destination.Parse(authority);
            _path = rest.StartsWith('/') ? rest : "/" + rest;
        }
        else if (tunnel is null && target.StartsWith(SecureScheme, StringComparison.OrdinalIgnoreCase))
        {
            // Parsed only so that the refusal names the host.
            Destination = Destination.Parse(target[SecureScheme.Length..].Split('/', '?')[0], defaultPort: 443);
            _isSecure = true;
        }
        else if (tunnel is not null && !IsConnect && target.StartsWith('/'))
        {
            Destination = tunnel;
            _path = target;
        }
        else
        {
            throw ProxyException.Invalid("request an http:// URL, or use CONNECT for HTTPS");
        }

        _isChunked = version == "HTTP/1.1" && head.Has("Transfer-Encoding", "chunked");
        string? length = head.Find("Content-Length");
        bool isClear = head.Find("Transfer-Encoding") is null
            ? long.TryParse(length ?? "0", NumberStyles.None, CultureInfo.InvariantCulture, out _length)
            : _isChunked && length is null;
        if (!isClear)
        {
            throw ProxyException.Invalid("the length of the request is ambiguous");
        }

        IsWebSocket = !IsConnect && head.Has("Upgrade", "websocket");
    }

    public Destination Destination { get; }

    public bool IsConnect => _method.Equals("CONNECT", StringComparison.OrdinalIgnoreCase);

    /// <summary>Gets whether this is a WebSocket handshake. After any other upgrade, the program could name another host.</summary>
    public bool IsWebSocket { get; }

    /// <summary>Rejects a request that must not be forwarded.</summary>
    public void Check()
    {
        if (_isSecure)
        {
            throw ProxyException.Invalid("use CONNECT for HTTPS");
        }

        // An upstream proxy would echo the node's credentials.
        if (_method.Equals("TRACE", StringComparison.OrdinalIgnoreCase))
        {
            throw ProxyException.Invalid("TRACE is not supported");
        }

        if (Destination.Address is null && _head.Find("Host") is { } host && Destination.Parse(host).Host != Destination.Host)
        {
            throw ProxyException.Refused(Reason.NameMismatch, $"the Host header must be {Destination.Host}");
        }
    }

    /// <param name="upstream">The proxy that receives the request, or null if the server does.</param>
    public async Task ForwardAsync(ProxyReader body, Stream server, UpstreamProxy? upstream, CancellationToken stop)
    {
        string origin = upstream is null ? "" : Scheme + Destination.Authority;
        _head.StartLine = $"{_method} {origin}{_path} {_version}";
        _head.Remove("Keep-Alive", "Max-Forwards", "Proxy-Authorization", "Proxy-Connection", "Upgrade");
        _head.Set("Connection", IsWebSocket ? "Upgrade" : "close");
        if (IsWebSocket)
        {
            _head.Set("Upgrade", "websocket");
        }

        upstream?.Authorize(_head);
        _head.Set("Host", Destination.Address is null ? Destination.Authority : _head.Find("Host") ?? Destination.Authority);
        await _head.WriteAsync(server, stop);
        await (_isChunked ? CopyChunksAsync(body, server, stop) : body.CopyAsync(server, _length, stop));
    }

    // Drops chunk extensions and trailers, which servers parse in different ways.
    private static async Task CopyChunksAsync(ProxyReader body, Stream server, CancellationToken stop)
    {
        while (true)
        {
            string digits = (await body.ReadLineAsync(stop)).Split(';')[0];
            if (!uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint size))
            {
                throw ProxyException.Invalid("a chunk size is malformed");
            }

            if (size == 0)
            {
                await HttpHead.ReadHeadersAsync("", body, stop);
                await server.WriteAsync("0\r\n\r\n"u8.ToArray(), stop);
                return;
            }

            await server.WriteAsync(Encoding.ASCII.GetBytes($"{size:x}\r\n"), stop);
            await body.CopyAsync(server, size, stop);
            if ((await body.ReadLineAsync(stop)).Length > 0)
            {
                throw ProxyException.Invalid("a chunk is longer than its size");
            }

            await server.WriteAsync("\r\n"u8.ToArray(), stop);
        }
    }
}
