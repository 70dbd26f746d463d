// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Gateway.Serving;

/// <summary>Records metrics and access log entries for gateway requests. This class is thread-safe.</summary>
internal sealed class RequestRecorder : IDisposable
{
    private const string AccessCategory = "Swarm.Gateway.Access";
    private const int MaxLoggedPath = 1000;

    private static readonly InstrumentAdvice<double> _durations = new()
    {
        HistogramBucketBoundaries = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 60],
    };

    private readonly Meter? _ownMeter;
    private readonly Histogram<double> _requests;
    private readonly ILogger? _accessLog;
    private readonly TimeProvider _time;

    public RequestRecorder(bool hasAccessLog, TimeProvider time, ILoggerFactory loggers, IMeterFactory? meters)
    {
        Meter? meter = meters?.Create(new MeterOptions(SwarmTelemetry.Gateway));
        if (meter is null)
        {
            _ownMeter = new Meter(SwarmTelemetry.Gateway);
            meter = _ownMeter;
        }

        _requests = meter.CreateHistogram("swarm.gateway.request.duration", "s", "Requests by service and status", null, _durations);
        _accessLog = hasAccessLog ? loggers.CreateLogger(AccessCategory) : null;
        _time = time;
    }

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        long start = _time.GetTimestamp();
        bool hasThrown = true;
        try
        {
            await next(context);
            hasThrown = false;
        }
        finally
        {
            Record(context, GetStatus(context, hasThrown), _time.GetElapsedTime(start));
        }
    }

    public void Dispose() => _ownMeter?.Dispose();

    // Don't count a client disconnect as a service error.
    private static int GetStatus(HttpContext context, bool hasThrown)
    {
        if (context.Response.HasStarted)
        {
            return context.Response.StatusCode;
        }

        if (context.RequestAborted.IsCancellationRequested)
        {
            return StatusCodes.Status499ClientClosedRequest;
        }

        return hasThrown ? StatusCodes.Status500InternalServerError : context.Response.StatusCode;
    }

    private void Record(HttpContext context, int status, TimeSpan duration)
    {
        // The host and path are client-controlled, so they aren't used as metric tags.
        string service = context.GetEndpoint()?.Metadata.GetMetadata<PublishedService>()?.Name ?? "";
        _requests.Record(duration.TotalSeconds, new("service", service), new("status", status));
        if (_accessLog?.IsEnabled(LogLevel.Information) != true)
        {
            return;
        }

        // Omit the query, which may contain tokens.
        HttpRequest request = context.Request;
        string target = $"{request.Scheme}://{request.Headers.Host}{request.Path.ToUriComponent()}";
        string client = ClientHeaders.GetAddress(context)?.ToString() ?? "-";
        string method = UntrustedText.Sanitize(request.Method);
        target = UntrustedText.Sanitize(target[..Math.Min(target.Length, MaxLoggedPath)]);
        GatewayLog.Request(
            _accessLog,
            client,
            method,
            target,
            status,
            (long)duration.TotalMilliseconds,
            service.Length > 0 ? service : "-"
        );
    }
}
