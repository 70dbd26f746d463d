// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds a health check for the cluster node of the application.</summary>
public static class SwarmHealthChecksBuilderExtensions
{
    /// <summary>
    /// Adds a health check for the node that <c>AddSwarmNode</c> added. The page <c>docs/guides/monitoring.md</c> lists the results. If the
    /// node is not healthy, the response of <c>MapHealthChecks</c> has the reason in a second line. To prevent this, pass your own
    /// <see cref="HealthCheckOptions"/> to <c>MapHealthChecks</c>.
    /// </summary>
    /// <param name="name">The name of the health check.</param>
    /// <param name="failureStatus">The status for a node that is not ready. Default: unhealthy.</param>
    /// <param name="tags">The tags with which endpoints select health checks. For readiness, use <c>MapSwarmProbes</c> instead of a tag.</param>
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
            // The program can have its own writer.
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
            report.Entries.TryGetValue(name, out HealthReportEntry node)
            && (node.Status != HealthStatus.Healthy || node.Data.ContainsKey(SwarmNodeHealthCheck.HeldWorkKey))
                ? $"{report.Status}\n{node.Description}\n"
                : report.Status.ToString()
        );
    }
}
