// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Hosting;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Extension methods for mapping liveness and readiness probes for Kubernetes and similar platforms.</summary>
public static class SwarmProbeEndpointExtensions
{
    /// <summary>
    /// Maps <c>/health/live</c> and <c>/health/ready</c>. Both allow anonymous access and return 200 or 503.
    /// Only direct requests from this machine get the reason for a 503.
    /// <list type="bullet">
    /// <item>Live: the process is functioning, regardless of other hosts.</item>
    /// <item>Ready: a rollout can stop the next host. The node has joined its cluster and become a voting manager if needed, earlier
    /// handovers are complete, and it answers its tasks' DNS queries. It then stays ready until shutdown, even during an election or loss
    /// of quorum.</item>
    /// </list>
    /// A probe also fails if an application health check with the matching tag, <c>live</c> or <c>ready</c>, is unhealthy.
    /// </summary>
    /// <param name="endpoints">The route builder to add the endpoints to.</param>
    /// <param name="prefix">The path prefix for <c>/live</c> and <c>/ready</c>.</param>
    /// <returns>A builder for both endpoints, for example to call <c>RequireHost</c>.</returns>
    /// <remarks>For alerting, use the full health check: <c>AddHealthChecks().AddSwarmNode()</c> with <c>MapHealthChecks</c>.</remarks>
    /// <exception cref="InvalidOperationException">The application has not called <c>AddSwarmNode</c>.</exception>
    public static IEndpointConventionBuilder MapSwarmProbes(
        this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string prefix = "/health"
    )
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(prefix);
        if (endpoints.ServiceProvider.GetService<IServiceProviderIsService>()?.IsService(typeof(NodeProbes)) == false)
        {
            throw new InvalidOperationException(
                "MapSwarmProbes requires a node. Call builder.Services.AddSwarmNode(…) before builder.Build()."
            );
        }

        RouteGroupBuilder group = endpoints.MapGroup(prefix);
        group.Map("/live", static http => RespondAsync(http, "live", GetProbes(http).FindLivenessProblem()));
        group.Map("/ready", RespondReadyAsync);
        return group.AllowAnonymous();
    }

    private static NodeProbes GetProbes(HttpContext http) => http.RequestServices.GetRequiredService<NodeProbes>();

    private static async Task RespondReadyAsync(HttpContext http) =>
        await RespondAsync(http, "ready", await GetProbes(http).FindReadinessProblemAsync(http.RequestAborted));

    private static async Task RespondAsync(HttpContext http, string probe, string problem)
    {
        if (problem.Length == 0 && http.RequestServices.GetService<HealthCheckService>() is { } checks)
        {
            HealthReport report = await checks.CheckHealthAsync(check => check.Tags.Contains(probe), http.RequestAborted);
            IEnumerable<string> failed = report
                .Entries.Where(static e => e.Value.Status == HealthStatus.Unhealthy)
                .Select(static e => e.Key);
            problem = string.Join("; ", failed.Select(static name => $"health check '{name}' failed"));
        }

        http.Response.StatusCode = problem.Length == 0 ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        http.Response.ContentType = "text/plain";
        http.Response.Headers.CacheControl = "no-store";
        string reason = HealthDetails.AreVisibleTo(http) ? $": {problem}" : "";
        await http.Response.WriteAsync(problem.Length == 0 ? $"{probe}\n" : $"not {probe}{reason}\n", http.RequestAborted);
    }
}
