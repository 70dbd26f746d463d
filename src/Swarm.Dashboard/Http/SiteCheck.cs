// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.AspNetCore.Http;

namespace Swarm.Dashboard.Http;

/// <summary>
/// Detects cross-site requests. Browsers send these with the user's cookies and from inside the user's network, which could let a malicious
/// site read or modify the cluster.
/// </summary>
/// <remarks>
/// <c>Sec-Fetch-Site</c> takes precedence, but browsers send it only to HTTPS and loopback addresses. Otherwise <c>Origin</c>, which all
/// browsers send on POST and WebSocket requests, must match the request's host. A request with neither header is either not cross-site or
/// unable to change anything.
/// </remarks>
internal static class SiteCheck
{
    /// <summary>Checks whether a request is cross-site.</summary>
    /// <returns>The reason to reject the request, or null if it is allowed.</returns>
    public static string? FindProblem(HttpRequest request)
    {
        string site = request.Headers["Sec-Fetch-Site"].ToString();
        string origin = request.Headers.Origin.ToString();
        bool isOwn = site.Length > 0 ? site is "same-origin" or "none" : origin.Length == 0 || IsSame(origin, request.Host);
        if (isOwn)
        {
            return null;
        }

        string sender = origin.Length > 0 ? $": {origin}" : "";
        return $"cross-site request rejected{sender}. If the dashboard is behind a proxy, configure the proxy to forward the 'Host' header";
    }

    /// <summary>
    /// Checks whether the sender can be identified only by <c>Origin</c>, which may not match <c>Host</c> behind a proxy.
    /// </summary>
    public static bool HasOnlyOrigin(HttpRequest request) => request.Headers["Sec-Fetch-Site"].Count == 0;

    /// <summary>
    /// Checks an unauthenticated request for possible DNS rebinding, in which an attacker points a domain at this server so that the
    /// browser treats the attacker's pages as same-origin.
    /// </summary>
    /// <returns>True if the request came from a browser and uses a host name that an attacker could own.</returns>
    public static bool HasUntrustedHost(HttpRequest request)
    {
        // Browsers always send Accept-Language, and scripts cannot remove it. Most other clients omit it.
        bool isBrowser = request.Headers.AcceptLanguage.Count > 0 || request.Headers.Origin.Count > 0;
        string host = request.Host.Host.Trim('[', ']');

        // Single-label names cannot be publicly registered.
        return isBrowser
            && host.Contains('.', StringComparison.Ordinal)
            && !IPAddress.TryParse(host, out _)
            && !host.EndsWith(".localhost", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>
    /// Detects cross-site requests to an API meant for non-browser clients. Any web page can send requests to the ports its visitor can
    /// reach, including those on localhost.
    /// </summary>
    /// <returns>True if the request is cross-site. Always false for authenticated users and Unix sockets.</returns>
    public static bool IsCrossSiteRequest(HttpContext http)
    {
        // Web-based tools that proxy this API forward the browser's headers. A page can forge X-Forwarded-For only on same-origin requests.
        bool isForwarded = http.Request.Headers.ContainsKey("X-Forwarded-For");

        // A client certificate rules out DNS rebinding: browsers send one only after validating the server certificate against the host
        // name.
        bool hasForeignName = http.Connection.ClientCertificate is null && HasUntrustedHost(http.Request);
        return http.Connection.LocalIpAddress is not null
            && http.User.Identity?.IsAuthenticated != true
            && (hasForeignName || (!isForwarded && FindProblem(http.Request) is not null));
    }

    // Ignore the request's scheme, because a proxy may have terminated TLS.
    private static bool IsSame(string origin, HostString host) =>
        Uri.TryCreate(origin, UriKind.Absolute, out Uri? page)
        && Uri.TryCreate($"{page.Scheme}://{host.Value}", UriKind.Absolute, out Uri? own)
        && Uri.Compare(page, own, UriComponents.HostAndPort, UriFormat.SafeUnescaped, StringComparison.OrdinalIgnoreCase) == 0;
}
