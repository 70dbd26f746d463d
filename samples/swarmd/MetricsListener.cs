// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using OpenTelemetry.Metrics;
using Swarm.Core;

namespace Swarmd;

/// <summary>
/// Serves Prometheus metrics at <c>/metrics</c>, plus <c>/healthz</c> and <c>/readyz</c> probes for supervisors and load balancers. The
/// endpoints are unauthenticated, so the probes give their reason only to callers on the same machine.
/// </summary>
internal sealed class MetricsListener : IHostedService, IAsyncDisposable
{
    // SwarmKit's names for equivalent metrics. These aliases have no labels.
    private static readonly (string Ours, string SwarmKits)[] Aliases =
    [
        ("swarm.cluster.task.start.duration", "swarm_dispatcher_scheduling_delay_seconds"),
        ("swarm.raft.commit.duration", "swarm_raft_transaction_latency_seconds"),
        ("swarm.raft.snapshot.duration", "swarm_raft_snapshot_latency_seconds"),
        ("swarm.store.turn.duration", "swarm_store_write_tx_latency_seconds"),
        ("swarm.store.turn.duration", "swarm_store_batch_latency_seconds"),
        ("swarm.store.turn.duration", "swarm_store_memory_store_lock_duration_seconds"),
    ];

    private readonly IPEndPoint _address;
    private readonly ILogger _logger;
    private readonly WebApplication _app;

    public MetricsListener(IPEndPoint address, HealthCheckService health, ILogger<MetricsListener> logger)
    {
        _address = address;
        _logger = logger;
        _app = Build(address, health);
    }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await WebListener.ListenAsync(_app, $"metrics at {_address}", "--listen-metrics IP:PORT", cancellationToken);
        _logger.LogInformation("serving metrics at {Address}/metrics", _app.Urls.First());
    }

    public Task StopAsync(CancellationToken cancellationToken) => _app.StopAsync(cancellationToken);

    public ValueTask DisposeAsync() => _app.DisposeAsync();

    private static WebApplication Build(IPEndPoint address, HealthCheckService health)
    {
        WebApplicationBuilder builder = WebListener.CreateBuilder();
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(address, static listen => listen.UseConnectionLimit()));
        builder
            .Services.AddOpenTelemetry()
            .WithMetrics(static metrics =>
            {
                metrics
                    .AddMeter(SwarmTelemetry.Meters)
                    .AddMeter(
                        SwarmTelemetry.SwarmKit,
                        "Microsoft.AspNetCore.Hosting",
                        "Microsoft.AspNetCore.Server.Kestrel",
                        "System.Runtime"
                    )
                    .AddPrometheusExporter();
                foreach (IGrouping<string, string> aliases in Aliases.GroupBy(static a => a.Ours, static a => a.SwarmKits))
                {
                    // A renaming view replaces the original metric, so add a default view to keep it.
                    metrics.AddView(aliases.Key, new MetricStreamConfiguration());
                    foreach (string alias in aliases)
                    {
                        metrics.AddView(aliases.Key, new MetricStreamConfiguration { Name = alias, TagKeys = [] });
                    }
                }
            });
        WebApplication app = builder.Build();
        app.Use(
            (context, next) =>
                context.Request.Path.Value switch
                {
                    _ when context.IsCrossSiteRequest() => RejectBrowserRequestAsync(context),
                    "/healthz" => context.Response.WriteAsync("ok\n"),
                    "/readyz" => ReportReadinessAsync(context, health),
                    _ => next(context),
                }
        );
        app.UseOpenTelemetryPrometheusScrapingEndpoint();
        return app;
    }

    private static Task RejectBrowserRequestAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status403Forbidden;
        return context.Response.WriteAsync("Requests from web pages are blocked. In a browser, use this machine's IP address.\n");
    }

    // A degraded node still runs tasks and accepts requests.
    private static async Task ReportReadinessAsync(HttpContext context, HealthCheckService health)
    {
        HealthReport report = await health.CheckHealthAsync(context.RequestAborted);
        context.Response.StatusCode =
            report.Status == HealthStatus.Unhealthy ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status200OK;

        // The descriptions contain addresses and paths.
        string descriptions = string.Join('\n', report.Entries.Values.Select(static e => e.Description));
        string details = IPAddress.IsLoopback(context.Connection.RemoteIpAddress!) ? $": {descriptions}" : "";
        await context.Response.WriteAsync($"{report.Status.ToString().ToLowerInvariant()}{details}\n");
    }
}
