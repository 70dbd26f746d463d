// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Hosting;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the endpoints with which Kubernetes and other platforms check a host.</summary>
public static class SwarmProbeEndpointExtensions
{
    /// <summary>
    /// Maps <c>/health/live</c> and <c>/health/ready</c>. Each responds with 200, or with 503 and the reason. They need no login.
    /// <list type="bullet">
    /// <item>Live: the process works. It does not depend on other hosts.</item>
    /// <item>
    /// Ready: the node has joined its cluster, votes if it is needed as a manager, and all earlier handovers have ended. So a rollout can stop
    /// the next host. Then it stays ready until it stops, also during an election and without a quorum.
    /// </item>
    /// </list>
    /// The health checks of the application with the tag <c>live</c> or <c>ready</c> must not be unhealthy either.
    /// </summary>
    /// <param name="endpoints">The application.</param>
    /// <param name="prefix">The path before <c>/live</c> and <c>/ready</c>.</param>
    /// <returns>A builder for both endpoints, for example to call <c>RequireHost</c>.</returns>
    /// <remarks>For alerts, use the complete health: <c>AddHealthChecks().AddSwarmNode()</c> and <c>MapHealthChecks</c>.</remarks>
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
                "MapSwarmProbes needs a node. Call builder.Services.AddSwarmNode(…) before builder.Build()."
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
            problem = string.Join("; ", failed.Select(static name => $"the health check '{name}' has failed"));
        }

        http.Response.StatusCode = problem.Length == 0 ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        http.Response.ContentType = "text/plain";
        http.Response.Headers.CacheControl = "no-store";
        await http.Response.WriteAsync(problem.Length == 0 ? $"{probe}\n" : $"not {probe}: {problem}\n", http.RequestAborted);
    }
}
