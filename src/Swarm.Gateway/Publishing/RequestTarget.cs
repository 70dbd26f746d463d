// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Yarp.ReverseProxy.Forwarder;
using Yarp.ReverseProxy.Transforms;

namespace Swarm.Gateway.Publishing;

/// <summary>Keeps the path and the query of a request as the client sent them. The decoded path has the same text for %2F and %252F.</summary>
internal static class RequestTarget
{
    private static readonly UriCreationOptions _unchanged = new() { DangerousDisablePathAndQueryCanonicalization = true };

    /// <summary>Sets the address of the request to a task. It must run after the transform that removes segments.</summary>
    public static ValueTask ApplyAsync(RequestTransformContext context)
    {
        context.ProxyRequest.RequestUri = new Uri(
            context.DestinationPrefix.TrimEnd('/') + Get(context.HttpContext, context.Path),
            in _unchanged
        );
        return ValueTask.CompletedTask;
    }

    /// <summary>
    /// Gets the path that the most tolerant server would read: it decodes the path once more, treats a backslash as a slash, and ignores empty
    /// segments, parameters and spaces at the end of segments.
    /// </summary>
    /// <param name="path">The path as Kestrel has decoded and normalised it.</param>
    /// <returns>The path. Null if such a server would find a dot segment, with which the request could leave its route.</returns>
    public static string? ReadTolerantly(string path)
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

    /// <summary>Gets the path and the query for a task or a redirect.</summary>
    /// <param name="context">The request.</param>
    /// <param name="path">The decoded path of the request, or its last segments.</param>
    public static string Get(HttpContext context, PathString path)
    {
        string raw = context.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget.Split('?', 2)[0];
        string query = Escape(context.Request.QueryString.Value ?? "", "#");

        // The normalised path has selected the route. So the task must not get the original dot segments.
        if (!raw.StartsWith('/') || Uri.UnescapeDataString(raw).Split('/', '\\').Any(static segment => segment is "." or ".."))
        {
            return RequestUtilities.MakeDestinationAddress("http://task/", path, QueryString.Empty).AbsolutePath + query;
        }

        // Kestrel does not decode %2F. So both forms of the path have the same segments.
        int segments = path.Value.AsSpan().Count('/');
        return "/" + Escape(string.Join('/', raw.Split('/').TakeLast(segments)), "#\\") + query;
    }

    // Kestrel accepts characters that change the meaning of a request line, such as a space in HTTP/2. Each character is one byte.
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
