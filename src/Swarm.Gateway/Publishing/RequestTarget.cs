// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Transforms;

namespace Swarm.Gateway.Publishing;

/// <summary>Preserves the raw request path and query, because the decoded path doesn't distinguish %2F from %252F.</summary>
internal static class RequestTarget
{
    private static readonly UriCreationOptions _unchanged = new() { DangerousDisablePathAndQueryCanonicalization = true };

    /// <summary>Sets the URI of the proxied request. Must run after the transform that strips the path prefix.</summary>
    public static ValueTask ApplyAsync(RequestTransformContext context)
    {
        context.ProxyRequest.RequestUri = new Uri(
            context.DestinationPrefix.TrimEnd('/') + Get(context.HttpContext, context.Path),
            in _unchanged
        );
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Interprets a path as the most lenient server would: decoding it a second time, treating backslashes as slashes, and ignoring empty
    /// segments, path parameters and whitespace around segments.
    /// </summary>
    /// <param name="path">The path as decoded and normalized by Kestrel.</param>
    /// <returns>The interpreted path, or null if it contains a dot segment that could escape the route.</returns>
    public static string? NormalizeLeniently(string path)
    {
        var read = new StringBuilder(path.Length);
        foreach (string segment in Uri.UnescapeDataString(path).Split('/', '\\'))
        {
            ReadOnlySpan<char> name = segment.AsSpan();
            name = (name.IndexOfAny(";?#\0") is >= 0 and var end ? name[..end] : name).Trim();
            if (name is "." or "..")
            {
                return null;
            }

            if (name.Length > 0)
            {
                read.Append('/').Append(name);
            }
        }

        return read.ToString();
    }

    /// <summary>Gets the path and query for a proxied request or redirect.</summary>
    /// <param name="context">The request.</param>
    /// <param name="path">The decoded request path, or its trailing segments.</param>
    public static string Get(HttpContext context, PathString path)
    {
        string raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?', 2)[0];
        string query = Escape(context.Request.QueryString.Value ?? "", "#");

        // The route was matched on the normalized path, so don't forward the original dot segments.
        if (!raw.StartsWith('/') || Uri.UnescapeDataString(raw).Split('/', '\\').Any(static segment => segment is "." or ".."))
        {
            return RequestUtilities.MakeDestinationAddress("http://task/", path, QueryString.Empty).AbsolutePath + query;
        }

        // Kestrel doesn't decode %2F, so the raw and decoded paths have the same segments.
        int segments = path.Value.AsSpan().Count('/');
        return "/" + Escape(string.Join('/', raw.Split('/').TakeLast(segments)), "#\\") + query;
    }

    // Kestrel accepts characters that would alter a request line, such as a space in HTTP/2. Each char represents one byte.
    private static string Escape(string text, string reserved)
    {
        var escaped = new StringBuilder(text.Length);
        foreach (char c in text)
        {
            if (c is <= ' ' or > '~' || reserved.Contains(c, StringComparison.Ordinal))
            {
                escaped.Append(CultureInfo.InvariantCulture, $"%{(int)c:X2}");
            }
            else
            {
                escaped.Append(c);
            }
        }

        return escaped.ToString();
    }
}
