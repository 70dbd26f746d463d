// SPDX-License-Identifier: Apache-2.0
using System.Net.ServerSentEvents;
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Swarm.Core;
using Swarm.Dashboard.Contract;

namespace Swarm.Dashboard.Http;

/// <summary>Writes API responses.</summary>
internal static class ApiResponse
{
    // Inline scripts aren't needed, but inline styles are: the terminal and charts generate them at run time.
    private const string ContentPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; "
        + "font-src 'self'; connect-src 'self'; manifest-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'";

    /// <summary>Adds security headers that prevent other sites from framing the dashboard or loading its data.</summary>
    public static void Protect(HttpResponse response)
    {
        IHeaderDictionary headers = response.Headers;
        headers.ContentSecurityPolicy = ContentPolicy;
        headers.XContentTypeOptions = "nosniff";
        headers.XFrameOptions = "DENY";
        headers["Referrer-Policy"] = "no-referrer";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    /// <summary>Writes an object as JSON.</summary>
    public static Task WriteAsync<T>(HttpContext http, T value, JsonTypeInfo<T> type)
    {
        http.Response.Headers.CacheControl = "no-store";
        return http.Response.WriteAsJsonAsync(value, type, cancellationToken: http.RequestAborted);
    }

    /// <summary>Writes server-sent events until the sequence completes.</summary>
    public static Task WriteAsync(HttpContext http, IAsyncEnumerable<SseItem<string>> events)
    {
        http.Response.ContentType = "text/event-stream";
        http.Response.Headers.CacheControl = "no-store";

        // Otherwise nginx holds the events back until its buffer is full.
        http.Response.Headers["X-Accel-Buffering"] = "no";
        http.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();
        return SseFormatter.WriteAsync(events, http.Response.Body, http.RequestAborted);
    }

    public static Task WriteErrorAsync(HttpContext http, int status, string error)
    {
        http.Response.StatusCode = status;
        return WriteAsync(http, new ErrorBody(error), DashboardJson.Default.ErrorBody);
    }

    /// <summary>Maps a cluster error code to an HTTP status code.</summary>
    public static int GetStatus(SwarmErrorCode code) =>
        code switch
        {
            SwarmErrorCode.InvalidArgument => StatusCodes.Status400BadRequest,
            SwarmErrorCode.PermissionDenied => StatusCodes.Status403Forbidden,
            SwarmErrorCode.NotFound => StatusCodes.Status404NotFound,
            SwarmErrorCode.AlreadyExists
            or SwarmErrorCode.FailedPrecondition
            or SwarmErrorCode.OutOfSequence
            or SwarmErrorCode.Unimplemented => StatusCodes.Status409Conflict,
            SwarmErrorCode.Internal => StatusCodes.Status500InternalServerError,
            _ => StatusCodes.Status503ServiceUnavailable,
        };
}
