// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Net.Http.Headers;
using Swarm.Core;

namespace Swarm.Dashboard.Http;

/// <summary>Reads request bodies.</summary>
internal static class ApiRequest
{
    private const long MaxBytes = 64 * 1024;

    /// <summary>Finds a token in a header or, because browsers cannot set headers on WebSockets, in a prefixed subprotocol.</summary>
    public static string? FindToken(HttpRequest request, string header, string prefix) =>
        request.Headers[header].ToString() is { Length: > 0 } token
            ? token
            : request
                .Headers.GetCommaSeparatedValues(HeaderNames.SecWebSocketProtocol)
                .FirstOrDefault(p => p.StartsWith(prefix, StringComparison.Ordinal))
                ?[prefix.Length..];

    /// <summary>Reads a JSON object.</summary>
    /// <exception cref="SwarmException">InvalidArgument: the body is empty or not JSON.</exception>
    public static async Task<T> ReadAsync<T>(HttpContext http, JsonTypeInfo<T> type)
    {
        // CSRF protection: cross-site forms cannot send this content type.
        if (!http.Request.HasJsonContentType())
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "the request content type must be application/json");
        }

        if (http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
        {
            size.MaxRequestBodySize = MaxBytes;
        }

        return await http.Request.ReadFromJsonAsync(type, http.RequestAborted)
            ?? throw new SwarmException(SwarmErrorCode.InvalidArgument, "the request body is empty");
    }
}
