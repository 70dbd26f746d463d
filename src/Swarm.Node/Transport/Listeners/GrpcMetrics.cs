// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using System.Globalization;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Hosting;

/// <summary>
/// HTTP middleware that records gRPC metrics using the names and labels of the Go Prometheus library, for compatibility with existing
/// SwarmKit dashboards. For the ASP.NET Core metrics, see <see cref="GrpcStatusTag"/>.
/// </summary>
internal static class GrpcMetrics
{
    private static readonly InstrumentAdvice<double> Durations = new()
    {
        HistogramBucketBoundaries = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10],
    };

    private static readonly Meter Meter = new(SwarmTelemetry.SwarmKit);

    private static readonly Counter<long> Started = Meter.CreateCounter<long>(
        "grpc_server_started_total",
        null,
        "Calls started on the server"
    );

    private static readonly Counter<long> Handled = Meter.CreateCounter<long>(
        "grpc_server_handled_total",
        null,
        "Calls completed on the server, by status"
    );

    private static readonly Histogram<double> Handling = Meter.CreateHistogram(
        "grpc_server_handling_seconds",
        "s",
        "Call duration on the server",
        null,
        Durations
    );

    public static Task InvokeAsync(HttpContext context, RequestDelegate next) =>
        (Started.Enabled || Handled.Enabled || Handling.Enabled)
        && context.GetEndpoint()?.Metadata.GetMetadata<GrpcMethodMetadata>()?.Method is { } method
            ? MeasureAsync(context, next, method)
            : next(context);

    private static async Task MeasureAsync(HttpContext context, RequestDelegate next, IMethod method)
    {
        KeyValuePair<string, object?> service = new("grpc_service", method.ServiceName);
        KeyValuePair<string, object?> name = new("grpc_method", method.Name);
        KeyValuePair<string, object?> type = new("grpc_type", GetType(method.Type));
        Started.Add(1, service, name, type);
        long start = TimeProvider.System.GetTimestamp();
        int? status = null;
        try
        {
            await next(context);
            status = GrpcStatusTag.FindStatus(context);
        }
        finally
        {
            Handling.Record(TimeProvider.System.GetElapsedTime(start).TotalSeconds, service, name, type);
            KeyValuePair<string, object?> code = new("grpc_code", GetCode((StatusCode)(status ?? (int)StatusCode.Unknown)));
            Handled.Add(1, service, name, type, code);
        }
    }

    private static string GetType(MethodType type) =>
        type switch
        {
            MethodType.Unary => "unary",
            MethodType.ClientStreaming => "client_stream",
            MethodType.ServerStreaming => "server_stream",
            _ => "bidi_stream",
        };

    // Match Go's spelling.
    private static string GetCode(StatusCode code) => code == StatusCode.Cancelled ? "Canceled" : code.ToString();
}

/// <summary>
/// HTTP middleware that tags ASP.NET Core's <c>http.server.request.duration</c> metric with the gRPC status. Failed calls would otherwise
/// look successful, because they return HTTP 200.
/// </summary>
internal static class GrpcStatusTag
{
    // Defined by the OpenTelemetry semantic conventions. The value is the numeric status code.
    private const string Name = "rpc.grpc.status_code";
    private const string Header = "grpc-status";

    public static Task InvokeAsync(HttpContext context, RequestDelegate next) =>
        context.Features.Get<IHttpMetricsTagsFeature>() is { } metric ? AddAsync(context, next, metric) : next(context);

    /// <summary>Gets the gRPC status of a response.</summary>
    /// <returns>The numeric status code, or null if the call was interrupted.</returns>
    public static int? FindStatus(HttpContext context)
    {
        // The status is in the headers if the response has no message, otherwise in the trailers.
        string? status = context.Response.Headers[Header];
        status ??= context.Features.Get<IHttpResponseTrailersFeature>()?.Trailers[Header].ToString();
        return int.TryParse(status, NumberStyles.None, CultureInfo.InvariantCulture, out int code) ? code : null;
    }

    private static async Task AddAsync(HttpContext context, RequestDelegate next, IHttpMetricsTagsFeature metric)
    {
        await next(context);
        if (FindStatus(context) is { } status)
        {
            metric.Tags.Add(new KeyValuePair<string, object?>(Name, status));
        }
    }
}

/// <summary>
/// Process-wide RPC server metrics that supplement ASP.NET Core's call and connection metrics. See docs/reference/metrics.md.
/// </summary>
internal static class RpcServerMeter
{
    private static readonly Meter Meter = new(SwarmTelemetry.RpcServer);

    private static readonly Counter<long> Rejected = Meter.CreateCounter<long>(
        "swarm.rpc.connections.rejected",
        "{connection}",
        "Connections closed by the server because of a rejected certificate, a limit or overload"
    );

    /// <summary>Records a connection rejected for an invalid certificate.</summary>
    public static void CertificateRejected() => Rejected.Measure(1, new KeyValuePair<string, object?>("reason", "certificate"));

    /// <summary>Records a connection that exceeded an anonymous caller limit.</summary>
    public static void LimitExceeded() => Rejected.Measure(1, new KeyValuePair<string, object?>("reason", "limit"));

    /// <summary>Records a connection that waited too long for its handshake.</summary>
    public static void Overloaded() => Rejected.Measure(1, new KeyValuePair<string, object?>("reason", "overload"));
}
