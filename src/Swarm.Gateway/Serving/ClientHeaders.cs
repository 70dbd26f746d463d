// SPDX-License-Identifier: Apache-2.0
using System.Collections.Frozen;
using System.Globalization;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.HttpOverrides;
using Swarm.Core.Internal;
using Yarp.ReverseProxy.Transforms;
using Yarp.ReverseProxy.Transforms.Builder;
using IPNetwork = System.Net.IPNetwork;

namespace Swarm.Gateway.Serving;

/// <summary>
/// Manages the headers that identify the client to a task, and prevents clients from spoofing them. This class is thread-safe.
/// </summary>
internal static class ClientHeaders
{
    // Applications may trust these headers for the request path, host or outbound proxy.
    private static readonly FrozenSet<string> _alwaysRemoved = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "Proxy",
        "X-Real-IP",
        "X-Forwarded",
        "Forwarded-For",
        "X-Rewrite-URL",
        "X-Host",
        "X-Scheme",
        "X-Url-Scheme",
        "Front-End-Https"
    );

    // CDNs pass the client's address in these headers.
    private static readonly FrozenSet<string> _onlyFromProxies = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "True-Client-IP",
        "CF-Connecting-IP",
        "Fastly-Client-IP",
        "X-Azure-ClientIP",
        "X-Client-IP",
        "Client-IP",
        "X-Cluster-Client-IP",
        "CF-Connecting-IPv6",
        "CloudFront-Viewer-Address",
        "Fly-Client-IP",
        "X-AppEngine-User-IP",
        "X-Envoy-External-Address",
        "X-Originating-IP",
        "X-Remote-IP",
        "X-Remote-Addr",
        "Proxy-Client-IP",
        "WL-Proxy-Client-IP"
    );

    private static readonly object _fromTrustedProxy = new();

    /// <summary>Applies the client address and scheme forwarded by trusted proxies.</summary>
    public static void UseTrustedProxies(IApplicationBuilder app, IList<IPNetwork> proxies)
    {
        // With no known proxies or networks, ASP.NET Core would trust every sender.
        if (proxies.Count == 0)
        {
            return;
        }

        var options = new ForwardedHeadersOptions
        {
            ForwardedHeaders = ForwardedHeaders.XForwardedFor | ForwardedHeaders.XForwardedProto,
            ForwardLimit = null,
        };
        options.KnownProxies.Clear();
        options.KnownIPNetworks.Clear();
        foreach (IPNetwork proxy in proxies)
        {
            options.KnownIPNetworks.Add(proxy);
        }

        app.Use(
            (context, next) =>
            {
                if (context.Connection.RemoteIpAddress is { } peer && proxies.Any(proxy => proxy.Contains(peer)))
                {
                    context.Items[_fromTrustedProxy] = true;
                }

                return next(context);
            }
        );
        app.UseForwardedHeaders(options);
    }

    /// <summary>Removes forwarding headers that the client could have spoofed.</summary>
    public static Task RemoveForgedAsync(HttpContext context, RequestDelegate next)
    {
        foreach (string name in context.Request.Headers.Keys.ToArray())
        {
            // Normalize the name, because CGI-style servers treat all non-alphanumeric characters as equivalent.
            string usual = name.All(IsStandardNameChar) ? name : string.Concat(name.Select(static c => IsStandardNameChar(c) ? c : '-'));
            bool isAlwaysRemoved =
                usual.StartsWith("X-Forwarded-", StringComparison.OrdinalIgnoreCase)
                || usual.StartsWith("X-Original-", StringComparison.OrdinalIgnoreCase)
                || _alwaysRemoved.Contains(usual);
            if (isAlwaysRemoved || (_onlyFromProxies.Contains(usual) && !(usual == name && context.Items.ContainsKey(_fromTrustedProxy))))
            {
                context.Request.Headers.Remove(name);
            }
        }

        return next(context);
    }

    /// <summary>Adds the forwarding header transforms to a route.</summary>
    public static void AddTo(TransformBuilderContext route) =>
        route
            .AddForwarded(forFormat: NodeFormat.Ip, byFormat: NodeFormat.None)
            .AddXForwardedFor()
            .AddXForwardedHost()
            .AddXForwardedProto()
            .AddXForwardedFor("X-Real-IP")
            .AddRequestTransform(AddPortAndPrefixAsync);

    /// <summary>Gets the client's address, converting IPv4-mapped IPv6 addresses to IPv4.</summary>
    public static IPAddress? GetAddress(HttpContext context) =>
        context.Connection.RemoteIpAddress is { IsIPv4MappedToIPv6: true } mapped ? mapped.MapToIPv4() : context.Connection.RemoteIpAddress;

    private static bool IsStandardNameChar(char c) => char.IsAsciiLetterOrDigit(c) || c == '-';

    private static ValueTask AddPortAndPrefixAsync(RequestTransformContext transform)
    {
        HttpRequest request = transform.HttpContext.Request;
        int defaultPort = request.IsHttps ? 443 : 80;
        int port = request.Host.Port ?? defaultPort;
        transform.ProxyRequest.Headers.TryAddWithoutValidation("X-Forwarded-Port", port.ToString(CultureInfo.InvariantCulture));
        if (transform.HttpContext.GetEndpoint()?.Metadata.GetMetadata<PublishedService>() is { StripsPath: true, Path.Length: > 0 } service)
        {
            transform.ProxyRequest.Headers.TryAddWithoutValidation("X-Forwarded-Prefix", new PathString(service.Path).ToUriComponent());
        }

        return ValueTask.CompletedTask;
    }
}
