// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>The start line and headers of an HTTP/1 message. The proxy always writes them anew, so no server sees an ambiguous form.</summary>
internal sealed class HttpHead(string startLine)
{
    private const int MaxBytes = 64 * 1024;
    private const int MaxHeaders = 256;

    private readonly List<(string Name, string Value)> _headers = [];

    public string StartLine { get; set; } = startLine;

    /// <exception cref="ProxyException">The head is malformed or too large.</exception>
    public static async Task<HttpHead> ReadAsync(ProxyReader reader, CancellationToken stop) =>
        await ReadHeadersAsync(await reader.ReadLineAsync(stop), reader, stop);

    /// <summary>Reads the headers that follow a start line, or the trailers that follow a last chunk.</summary>
    public static async Task<HttpHead> ReadHeadersAsync(string startLine, ProxyReader reader, CancellationToken stop)
    {
        var head = new HttpHead(startLine);
        int bytes = startLine.Length;
        while (await reader.ReadLineAsync(stop) is { Length: > 0 } line)
        {
            bytes += line.Length;
            if (bytes > MaxBytes || head._headers.Count == MaxHeaders)
            {
                throw ProxyException.Invalid($"the headers exceed {MaxBytes} bytes or {MaxHeaders} lines");
            }

            if (line.Split(':', 2) is not [string name, string value] || !IsToken(name))
            {
                throw ProxyException.Invalid("a header is malformed");
            }

            head._headers.Add((name, value.Trim(' ', '\t')));
        }

        return head;
    }

    public static bool IsToken(string text) =>
        text.Length > 0 && text.All(static c => char.IsAsciiLetterOrDigit(c) || "!#$%&'*+-.^_`|~".Contains(c, StringComparison.Ordinal));

    /// <summary>Gets a header that may appear only once.</summary>
    public string? Find(string name) =>
        _headers.FindAll(header => IsSame(header.Name, name)) switch
        {
            [] => null,
            [var only] => only.Value,
            _ => throw ProxyException.Invalid($"the {name} header is repeated"),
        };

    public bool Has(string name, string value) => IsSame(Find(name), value);

    public void Remove(params string[] names) => _headers.RemoveAll(header => names.Any(name => IsSame(header.Name, name)));

    public void Set(string name, string value)
    {
        Remove(name);
        _headers.Insert(0, (name, value));
    }

    public ValueTask WriteAsync(Stream destination, CancellationToken stop)
    {
        string headers = string.Concat(_headers.Select(static header => $"{header.Name}: {header.Value}\r\n"));
        return destination.WriteAsync(Encoding.Latin1.GetBytes($"{StartLine}\r\n{headers}\r\n"), stop);
    }

    private static bool IsSame(string? a, string b) => string.Equals(a, b, StringComparison.OrdinalIgnoreCase);
}
