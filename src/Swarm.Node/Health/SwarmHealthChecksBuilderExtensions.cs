// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Extension methods for adding the cluster node health check.</summary>
public static class SwarmHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a health check for the node registered by <c>AddSwarmNode</c>. See <c>docs/guides/monitoring.md</c> for the possible results.
    /// When the node is not healthy, the <c>MapHealthChecks</c> response includes the reason on a second line, but only for direct
    /// requests from this machine or if the endpoint requires authorization.
    /// </summary>
    /// <param name="name">The name of the health check.</param>
    /// <param name="failureStatus">The status to report when the node is not ready. The default is unhealthy.</param>
    /// <param name="tags">Tags for filtering health checks. For readiness, use <c>MapSwarmProbes</c> instead of a tag.</param>
    public static IHealthChecksBuilder AddSwarmNode(
        this IHealthChecksBuilder builder,
        string name = "swarm",
        HealthStatus? failureStatus = null,
        IEnumerable<string>? tags = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.Services.PostConfigure<HealthCheckOptions>(options =>
        {
            // Don't replace a custom response writer.
            if (options.ResponseWriter == new HealthCheckOptions().ResponseWriter)
            {
                options.ResponseWriter = (http, report) => WriteAsync(http.Response, report, name);
            }
        });
        return builder.Add(
            new HealthCheckRegistration(
                name,
                services => new SwarmNodeHealthCheck(services.GetRequiredService<SwarmNode>()),
                failureStatus,
                tags
            )
        );
    }

    private static Task WriteAsync(HttpResponse response, HealthReport report, string name)
    {
        response.ContentType = "text/plain";
        return response.WriteAsync(
            HealthDetails.AreVisibleTo(response.HttpContext)
            && report.Entries.TryGetValue(name, out HealthReportEntry node)
            && (node.Status != HealthStatus.Healthy || node.Data.ContainsKey(SwarmNodeHealthCheck.HeldWorkKey))
                ? $"{report.Status}\n{node.Description}\n"
                : report.Status.ToString()
        );
    }
}
