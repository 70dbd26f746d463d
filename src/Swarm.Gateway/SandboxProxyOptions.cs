// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Gateway;

/// <summary>Controls what passes through <c>MapSandboxProxy</c>. Entries are case-insensitive. Do not modify it after mapping.</summary>
public sealed class SandboxProxyOptions
{
    private const string CommonHeaders =
        "Content-Disposition Content-Encoding Content-Language Content-Length Content-Range Content-Type "
        + "Sec-WebSocket-Extensions Sec-WebSocket-Protocol Sec-WebSocket-Version";

    /// <summary>
    /// Gets the request headers that are forwarded to the sandbox. Defaults to the standard headers that carry no credentials.
    /// </summary>
    /// <remarks>
    /// The proxy always rewrites <c>Cookie</c> and <c>X-Forwarded-For</c>, <c>-Host</c>, <c>-Proto</c> and <c>-Prefix</c>.
    /// Add <c>Service-Worker</c> to let the sandbox install service workers.
    /// </remarks>
    public ISet<string> RequestHeaders { get; } =
        CreateHeaders(
            "Accept Accept-Encoding Accept-Language Cache-Control Expect Host If-Match If-Modified-Since If-None-Match If-Range "
                + "If-Unmodified-Since Last-Event-ID Origin Range Referer Sec-Fetch-Dest Sec-Fetch-Mode Sec-Fetch-Site "
                + "Sec-WebSocket-Key User-Agent X-CSRF-Token X-CSRFToken X-Requested-With X-XSRF-Token X-XSRFToken"
        );

    /// <summary>
    /// Gets the response headers that are forwarded to the client. Defaults to the standard headers that affect only that response.
    /// </summary>
    /// <remarks>The proxy always rewrites <c>Set-Cookie</c> and <c>Location</c>.</remarks>
    public ISet<string> ResponseHeaders { get; } =
        CreateHeaders(
            "Accept-Ranges Allow Content-Security-Policy Cross-Origin-Embedder-Policy Cross-Origin-Opener-Policy ETag Last-Modified "
                + "Retry-After Sec-WebSocket-Accept Vary X-Content-Type-Options X-Frame-Options"
        );

    /// <summary>
    /// Gets the other origins, such as <c>https://example.com</c>, whose pages may open WebSockets and send requests. Empty by default.
    /// Reading an HTTP response also requires a CORS policy.
    /// </summary>
    public ISet<string> AllowedOrigins { get; } = new HashSet<string>(StringComparer.OrdinalIgnoreCase);

    private static HashSet<string> CreateHeaders(string names) =>
        new($"{CommonHeaders} {names}".Split(' '), StringComparer.OrdinalIgnoreCase);
}
