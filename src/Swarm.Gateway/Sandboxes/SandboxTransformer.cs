// SPDX-License-Identifier: Apache-2.0
using System.Net.Http.Headers;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Microsoft.Net.Http.Headers;
using Swarm.Gateway.Publishing;
using Swarm.Gateway.Serving;
using Yarp.ReverseProxy.Forwarder;

namespace Swarm.Gateway.Sandboxes;

/// <summary>
/// Rewrites one request and its response. Headers are filtered with an allowlist, because authentication proxies, CDNs and browsers keep
/// adding new ones that carry credentials or affect the whole origin.
/// </summary>
internal sealed class SandboxTransformer(string id, string prefix, PathString path, int port, SandboxProxyOptions options, ILogger logger)
    : HttpTransformer
{
    private static readonly UriCreationOptions Verbatim = new() { DangerousDisablePathAndQueryCanonicalization = true };

    // The hash separates the sandboxes of users who share a browser.
    private readonly string _cookiePrefix = $"sandbox.{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(id)), 0, 8)}.";
    private bool _isUpgrade;

    public override async ValueTask TransformRequestAsync(
        HttpContext httpContext,
        HttpRequestMessage proxyRequest,
        string destinationPrefix,
        CancellationToken cancellationToken
    )
    {
        await base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken);
        HttpRequest request = httpContext.Request;
        _isUpgrade = request.Headers.Upgrade.Count > 0 || HttpMethods.IsConnect(request.Method);
        proxyRequest.RequestUri = new Uri(destinationPrefix + RemoveAccessToken(RequestTarget.Get(httpContext, path)), in Verbatim);

        // The query of a referring page can hold a token or a login code.
        Set(HeaderNames.Referer, request.Headers.Referer.ToString().Split('?')[0]);
        Filter(proxyRequest.Headers, options.RequestHeaders.Contains);
        if (proxyRequest.Content is { } content)
        {
            Filter(content.Headers, options.RequestHeaders.Contains);
        }

        IEnumerable<string> cookies = request
            .Headers.Cookie.SelectMany(static line => (line ?? "").Split(';', StringSplitOptions.TrimEntries))
            .Where(cookie => cookie.StartsWith(_cookiePrefix, StringComparison.Ordinal))
            .Select(cookie => cookie[_cookiePrefix.Length..]);
        Set(HeaderNames.Cookie, string.Join("; ", cookies));
        Set("X-Forwarded-For", ClientHeaders.GetAddress(httpContext)?.ToString());
        Set("X-Forwarded-Host", request.Host.ToUriComponent());
        Set("X-Forwarded-Proto", request.Scheme);
        Set("X-Forwarded-Prefix", prefix);

        void Set(string name, string? value)
        {
            proxyRequest.Headers.Remove(name);
            if (!string.IsNullOrEmpty(value))
            {
                proxyRequest.Headers.TryAddWithoutValidation(name, value);
            }
        }
    }

    public override ValueTask<bool> TransformResponseAsync(
        HttpContext httpContext,
        HttpResponseMessage? proxyResponse,
        CancellationToken cancellationToken
    )
    {
        if (proxyResponse is null)
        {
            return ValueTask.FromResult(false);
        }

        int status = (int)proxyResponse.StatusCode;
        if (status < StatusCodes.Status200OK && !(status == StatusCodes.Status101SwitchingProtocols && _isUpgrade))
        {
            throw new HttpRequestException($"The sandbox responded with the unexpected status {status}.");
        }

        if (status == StatusCodes.Status204NoContent)
        {
            proxyResponse.Content.Headers.Remove(HeaderNames.ContentLength);
        }

        EncodeFileName(proxyResponse.Content.Headers);
        IHeaderDictionary headers = httpContext.Response.Headers;
        foreach (string cookie in Take(proxyResponse.Headers, HeaderNames.SetCookie))
        {
            AddCookie(headers, cookie);
        }

        if (Take(proxyResponse.Headers, HeaderNames.Location) is [string location, ..])
        {
            headers.Location = RewriteLocation(location, httpContext.Request.Host);
        }

        // The same URL serves different users, so a shared cache must never keep the response.
        if (headers.CacheControl.Count == 0 && !options.ResponseHeaders.Contains(HeaderNames.CacheControl))
        {
            headers.CacheControl = proxyResponse.Headers.CacheControl is { NoStore: true } ? "no-store" : "private, no-cache";
        }

        Filter(proxyResponse.Headers, IsAllowed);
        Filter(proxyResponse.Content.Headers, IsAllowed);
        return base.TransformResponseAsync(httpContext, proxyResponse, cancellationToken);

        // YARP consumes the hop-by-hop headers. The application's own headers win, unless another value can only tighten them.
        bool IsAllowed(string name) =>
            name is "Connection" or "Upgrade" or "Transfer-Encoding"
            || (options.ResponseHeaders.Contains(name) && (name is "Vary" or "Content-Security-Policy" || !headers.ContainsKey(name)));
    }

    public override ValueTask TransformResponseTrailersAsync(
        HttpContext httpContext,
        HttpResponseMessage proxyResponse,
        CancellationToken cancellationToken
    ) => ValueTask.CompletedTask;

    private static void Filter(HttpHeaders headers, Func<string, bool> isAllowed)
    {
        foreach (string name in headers.NonValidated.Select(static header => header.Key).Where(key => !isAllowed(key)).ToArray())
        {
            headers.Remove(name);
        }
    }

    private static string[] Take(HttpHeaders headers, string name)
    {
        string[] values = headers.NonValidated.TryGetValues(name, out HeaderStringValues found) ? [.. found] : [];
        headers.Remove(name);
        return values;
    }

    // Kestrel rejects non-ASCII headers. They arrive as Latin-1, so each character is one byte of the UTF-8 name.
    private static void EncodeFileName(HttpContentHeaders headers)
    {
        if (Take(headers, HeaderNames.ContentDisposition) is [string value, ..])
        {
            string encoded = string.Concat(value.Select(static c => char.IsAscii(c) ? char.ToString(c) : Uri.HexEscape(c)));
            headers.TryAddWithoutValidation(HeaderNames.ContentDisposition, encoded);
            if (encoded != value && headers.ContentDisposition?.FileName is { } name)
            {
                headers.ContentDisposition.FileNameStar ??= Uri.UnescapeDataString(name.Trim('"'));
            }
        }
    }

    private static string RemoveAccessToken(string target)
    {
        if (target.Split('?', 2) is not [string resource, string query])
        {
            return target;
        }

        string[] kept = Array.FindAll(query.Split('&'), static pair =>
            !Uri.UnescapeDataString(pair.Split('=')[0]).Equals("access_token", StringComparison.OrdinalIgnoreCase)
        );
        return kept.Length == 0 ? resource : $"{resource}?{string.Join('&', kept)}";
    }

    private void AddCookie(IHeaderDictionary headers, string text)
    {
        // Parse strictly, because some clients and servers read "a=b, session=c" as two cookies.
        if (!SetCookieHeaderValue.TryParse(text, out SetCookieHeaderValue? cookie))
        {
            GatewayLog.SandboxCookieDropped(logger, id);
            return;
        }

        string? scope = cookie.Path.Value is ['/', ..] requested ? AddPrefix(requested) : null;
        cookie.Name = _cookiePrefix + cookie.Name.Value;
        cookie.Path = scope?.Replace(",", "%2C", StringComparison.Ordinal).Replace(";", "%3B", StringComparison.Ordinal);
        cookie.Domain = default;
        cookie.Extensions.Clear();
        headers.Append(HeaderNames.SetCookie, cookie.ToString());
    }

    private string RewriteLocation(string location, HostString host)
    {
        // Resolve dot segments before checking the prefix. Browsers would treat a backslash as a slash.
        var current = new Uri($"http://localhost:{port}{prefix}{path.ToUriComponent()}");
        return
            Uri.TryCreate(current, location.Replace("\\", "%5C", StringComparison.Ordinal), out Uri? url)
            && url.Scheme is "http" or "https"
            && (url.Authority.Equals(host.Value, StringComparison.OrdinalIgnoreCase) || (url.IsLoopback && url.Port == port))
            ? AddPrefix(url.PathAndQuery + url.Fragment)
            : location;
    }

    // A server that honors X-Forwarded-Prefix has already added it.
    private string AddPrefix(string target) =>
        target.StartsWith(prefix, StringComparison.Ordinal) && target[prefix.Length..] is [] or ['/' or '?' or '#', ..]
            ? target
            : prefix + target;
}
