// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Swarm.Rpc.Server;

/// <summary>
/// HTTP middleware that adds the gRPC status to the metric <c>http.server.request.duration</c> of ASP.NET Core. Without it, a failed call
/// looks like a successful one, because its HTTP status is 200.
/// </summary>
internal static class GrpcStatusTag
{
    // The label has this name in the semantic conventions of OpenTelemetry. Its value is the number of the status.
    private const string Name = "rpc.grpc.status_code";
    private const string Header = "grpc-status";

    public static async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Features.Get<IHttpMetricsTagsFeature>() is { } metric && FindStatus(context) is { } status)
        {
            metric.Tags.Add(new KeyValuePair<string, object?>(Name, status));
        }
    }

    /// <summary>Gets the gRPC status of a response.</summary>
    /// <returns>The number of the status. Null if the call was interrupted.</returns>
    public static int? FindStatus(HttpContext context)
    {
        // The status is in the headers if the response has no message, otherwise in the trailers.
        string? status = context.Response.Headers[Header];
        status ??= context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers[Header].ToString();
        return int.TryParse(status, NumberStyles.None, CultureInfo.InvariantCulture, out int code) ? code : null;
    }
}
