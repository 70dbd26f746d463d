// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Swarm.EngineApi.Http;

/// <summary>Maps API routes such as <c>/services/{id}</c>, both with and without a version prefix such as <c>/v1.50</c>.</summary>
/// <typeparam name="T">The handler type, created through dependency injection.</typeparam>
internal sealed class RouteGroup<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
    IEndpointRouteBuilder endpoints
)
{
    private const string Version = "/v{" + EngineEndpoint.VersionPart + ":" + ApiVersionConstraint.Name + "}";

    private readonly IOptions<DockerEngineApiOptions> _options = endpoints.ServiceProvider.GetRequiredService<
        IOptions<DockerEngineApiOptions>
    >();

    // Create the handler on the first request, because the node must not be created before the host starts.
    private readonly Lazy<T> _handler = new(
        () => ActivatorUtilities.GetServiceOrCreateInstance<T>(endpoints.ServiceProvider),
        LazyThreadSafetyMode.PublicationOnly
    );

    public void Get(string pattern, Func<T, EngineRequest, Task> route) => Map(HttpMethods.Get, pattern, route);

    public void Head(string pattern, Func<T, EngineRequest, Task> route) => Map(HttpMethods.Head, pattern, route);

    public void Post(string pattern, Func<T, EngineRequest, Task> route) => Map(HttpMethods.Post, pattern, route);

    public void Put(string pattern, Func<T, EngineRequest, Task> route) => Map(HttpMethods.Put, pattern, route);

    public void Delete(string pattern, Func<T, EngineRequest, Task> route) => Map(HttpMethods.Delete, pattern, route);

    /// <summary>Maps the catch-all route.</summary>
    public void Other(Func<T, EngineRequest, Task> route)
    {
        const string AnyPath = "/{**path}";
        endpoints.Map(AnyPath, Create(route));
        endpoints.Map(Version + AnyPath, Create(route));
    }

    private RequestDelegate Create(Func<T, EngineRequest, Task> route)
    {
        Func<EngineRequest, Task> handle = request => route(_handler.Value, request);
        return http => EngineEndpoint.InvokeAsync(http, _options.Value.MaxBodyBytes, handle);
    }

    private void Map(string method, string pattern, Func<T, EngineRequest, Task> route)
    {
        endpoints.MapMethods(pattern, [method], Create(route));
        endpoints.MapMethods(Version + pattern, [method], Create(route));
    }
}
