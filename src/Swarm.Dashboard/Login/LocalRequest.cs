// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Swarm.Dashboard.Login;

/// <summary>Recognizes requests that a user of this machine sent directly.</summary>
/// <remarks>
/// A loopback address is not enough, because a reverse proxy on this machine connects from one on behalf of anyone. Most proxies reveal
/// themselves in the request. One that doesn't, such as nginx with only <c>proxy_pass</c>, runs under its own account, which Linux reports.
/// </remarks>
internal static class LocalRequest
{
    private static readonly string[] _proxyHeaders = ["Forwarded", "Via", "X-Forwarded-", "X-Original-", "X-Real-IP", "CDN-Loop"];
    private static readonly string[] _socketTables = ["/proc/net/tcp", "/proc/net/tcp6"];
    private static readonly object _accountKey = new();

    /// <summary>Checks whether a request came from this machine without passing through a proxy.</summary>
    public static bool IsDirect(HttpContext http)
    {
        HttpRequest request = http.Request;

        // A Unix socket has no address, and only a proxy can connect a browser to one.
        return IsLoopback(http.Connection.RemoteIpAddress)
            && !HttpProtocol.IsHttp10(request.Protocol)
            && !request.Headers.Keys.Any(static name => _proxyHeaders.Any(p => name.StartsWith(p, StringComparison.OrdinalIgnoreCase)))
            && request.Headers.Origin.Concat(request.Headers.Referer).Append($"http://{request.Headers.Host}").All(IsLoopbackUrl)
            && (!OperatingSystem.IsLinux() || IsFromOwnAccount(http));
    }

    /// <summary>Checks whether a loopback connection's client socket belongs to root or to the owner of its server socket.</summary>
    /// <param name="sockets">The lines of the kernel's TCP socket tables.</param>
    internal static bool IsFromOwnAccount(IEnumerable<string> sockets, int clientPort, int serverPort)
    {
        const string Established = "01";
        string client = ":" + clientPort.ToString("X4", CultureInfo.InvariantCulture);
        string server = ":" + serverPort.ToString("X4", CultureInfo.InvariantCulture);

        // Columns: slot, local address, remote address, state, queues, timer, retransmits, user ID.
        string[][] rows =
        [
            .. sockets
                .Where(line => line.Contains(client, StringComparison.Ordinal))
                .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
                .Where(static row => row.Length > 7 && row[3] == Established),
        ];
        string[] FindOwners(string local, string remote) =>
            [
                .. rows.Where(row => row[1].EndsWith(local, StringComparison.Ordinal) && row[2].EndsWith(remote, StringComparison.Ordinal))
                    .Select(static row => row[7]),
            ];

        string[] callers = FindOwners(client, server);
        return callers.Length > 0 && !callers.Except(["0", .. FindOwners(server, client)]).Any();
    }

    private static bool IsFromOwnAccount(HttpContext http)
    {
        // The tables can be long, so read them once for each connection.
        IDictionary<object, object?> cache = http.Features.Get<IConnectionItemsFeature>()?.Items ?? http.Items;
        lock (cache)
        {
            if (!cache.TryGetValue(_accountKey, out object? isOwn))
            {
                IEnumerable<string> sockets = _socketTables.Where(File.Exists).SelectMany(File.ReadLines);
                isOwn = IsFromOwnAccount(sockets, http.Connection.RemotePort, http.Connection.LocalPort);
                cache[_accountKey] = isOwn;
            }

            return isOwn is true;
        }
    }

    private static bool IsLoopback(IPAddress? address) =>
        address is not null && IPAddress.IsLoopback(address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address);

    private static bool IsLoopbackUrl(string? text) =>
        Uri.TryCreate(text, UriKind.Absolute, out Uri? url)
        && (url.IsLoopback || url.Host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase));
}
