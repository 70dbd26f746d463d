// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Core;
using Swarm.Gateway;
using Swarm.Gateway.Sandboxes;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Proxies HTTP and WebSockets to sandboxes.</summary>
/// <remarks>
/// Pages get an opaque origin, without cookies or storage, unless you give the endpoint its own host name with <c>RequireHost</c>.
/// </remarks>
public static class SandboxProxyEndpointRouteBuilderExtensions
{
    /// <summary>Proxies every request under a path to an existing sandbox, without the application's credentials.</summary>
    /// <param name="endpoints">The application or route group.</param>
    /// <param name="prefix">The path to strip, such as <c>/lab</c>, <c>/labs/{id}</c> or <c>/</c>.</param>
    /// <param name="getId">Returns the ID of a sandbox that the caller may use, or null for 404. It runs for every request.</param>
    /// <param name="port">The sandbox's HTTP port, from 1 to 65,535.</param>
    /// <param name="options">The allowed headers and origins.</param>
    /// <returns>The endpoint. Requests fail unless it has authorization, a fallback policy or <c>AllowAnonymous</c>.</returns>
    /// <exception cref="InvalidOperationException">No <see cref="SwarmClient"/> is registered.</exception>
    public static IEndpointConventionBuilder MapSandboxProxy(
        this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string prefix,
        Func<HttpContext, string?> getId,
        int port,
        SandboxProxyOptions? options = null
    )
    {
        SwarmClient client = GetClient(endpoints);
        return endpoints.MapSandboxProxy(prefix, getId, FindAsync, port, options);

        async Task<Sandbox> FindAsync(string id, CancellationToken cancellationToken) =>
            await client.Sandboxes.FindAsync(id, cancellationToken) is { IsRun: false } sandbox
                ? sandbox
                : throw new SwarmException(SwarmErrorCode.NotFound, "there is no sandbox with this ID");
    }

    /// <summary>Proxies every request under a path to a sandbox that starts on demand, without the application's credentials.</summary>
    /// <param name="endpoints">The application or route group.</param>
    /// <param name="prefix">The path to strip, such as <c>/lab</c>, <c>/labs/{id}</c> or <c>/</c>.</param>
    /// <param name="getId">Returns the ID of a sandbox that the caller may use, or null for 404. It runs for every request.</param>
    /// <param name="getSandbox">
    /// Gets, creates or claims the sandbox for an ID. Concurrent requests share one call, and its result is cached while the sandbox runs,
    /// so do not check permissions here. The token is canceled when the application stops.
    /// </param>
    /// <param name="port">The sandbox's HTTP port, from 1 to 65,535.</param>
    /// <param name="options">The allowed headers and origins.</param>
    /// <returns>The endpoint. Requests fail unless it has authorization, a fallback policy or <c>AllowAnonymous</c>.</returns>
    /// <exception cref="InvalidOperationException">No <see cref="SwarmClient"/> is registered.</exception>
    public static IEndpointConventionBuilder MapSandboxProxy(
        this IEndpointRouteBuilder endpoints,
        [StringSyntax("Route")] string prefix,
        Func<HttpContext, string?> getId,
        Func<string, CancellationToken, Task<Sandbox>> getSandbox,
        int port,
        SandboxProxyOptions? options = null
    )
    {
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(getId);
        ArgumentNullException.ThrowIfNull(getSandbox);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        var proxy = new SandboxProxy(GetClient(endpoints), endpoints.ServiceProvider, getSandbox, port, options ?? new());
        endpoints.ServiceProvider.GetRequiredService<IHostApplicationLifetime>().ApplicationStopped.Register(proxy.Dispose);
        RequestDelegate handler = context => proxy.HandleAsync(context, getId);
        string pattern = prefix.TrimEnd('/') + "/{**sandboxPath}";
        return endpoints.Map(pattern, handler);
    }

    private static SwarmClient GetClient(IEndpointRouteBuilder endpoints)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        return endpoints.ServiceProvider.GetService<SwarmClient>()
            ?? throw new InvalidOperationException("MapSandboxProxy requires a cluster. Call AddSwarmNode or register a SwarmClient.");
    }
}
