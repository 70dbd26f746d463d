// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Core.Internal;
using Swarm.Gateway.Publishing;
using Yarp.ReverseProxy;
using Yarp.ReverseProxy.Configuration;
using Yarp.ReverseProxy.Model;
using Yarp.ReverseProxy.Transforms;
using Yarp.ReverseProxy.Transforms.Builder;

namespace Swarm.Gateway.Proxying;

/// <summary>
/// The route to a published service. YARP is configured with a single catch-all route, so this class builds the endpoint that YARP would
/// create for a dedicated one. It is thread-safe.
/// </summary>
internal sealed class GatewayRoute(PublishedService service)
{
    /// <summary>The ID of the catch-all route.</summary>
    public const string CatchAllId = "swarm";

    private const string ServiceKey = "Swarm.Service";

    private readonly Lock _lock = new();
    private (Endpoint Template, Endpoint Endpoint)? _created;

    public PublishedService Service => service;

    /// <summary>Creates the catch-all route, which ranks below the application's endpoints but above its fallback endpoints.</summary>
    public static RouteConfig CreateCatchAll() =>
        new()
        {
            RouteId = CatchAllId,
            Match = new RouteMatch { Path = "/{**path}" },
            Order = 1000,
        };

    /// <summary>Determines whether an endpoint belongs to the catch-all route.</summary>
    public static bool IsCatchAll(Endpoint endpoint) => endpoint.Metadata.GetMetadata<RouteModel>()?.Config.RouteId == CatchAllId;

    /// <summary>Determines whether a route leads to a published service, as opposed to one of the application's destinations.</summary>
    public static bool IsPublished(RouteConfig route) => route.Metadata?.ContainsKey(ServiceKey) == true;

    /// <summary>Gets the endpoint for this service.</summary>
    /// <param name="template">The catch-all endpoint, which may carry application metadata such as authorization policies.</param>
    /// <param name="clusters">The lookup for the service's YARP cluster.</param>
    /// <param name="transforms">The builder for request transforms.</param>
    /// <returns>The endpoint, or null if YARP hasn't loaded the service yet.</returns>
    public Endpoint? GetEndpoint(Endpoint template, IProxyStateLookup clusters, ITransformBuilder transforms)
    {
        lock (_lock)
        {
            if (_created is { } created && created.Template == template)
            {
                return created.Endpoint;
            }

            if (!clusters.TryGetCluster(YarpClusterFactory.GetId(service), out ClusterState? cluster))
            {
                return null;
            }

            RouteConfig config = CreateConfig();
            var model = new RouteModel(config, cluster, transforms.Build(config, cluster.Model.Config));

            // YARP uses the last route in the metadata.
            var endpoint = new Endpoint(
                template.RequestDelegate,
                new EndpointMetadataCollection(template.Metadata.Append(model).Append(service)),
                config.RouteId
            );
            _created = (template, endpoint);
            return endpoint;
        }
    }

    /// <summary>Gets the redirect endpoint for a host name, or null if the host is not redirected.</summary>
    public Endpoint? FindRedirect(string host) =>
        service.RedirectedHosts.Length > 0
        && service.RedirectedHosts.Split(',').Contains(host.TrimEnd('.'), StringComparer.OrdinalIgnoreCase)
            ? new Endpoint(RedirectAsync, new EndpointMetadataCollection(service), "swarm redirect")
            : null;

    private Task RedirectAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        string port = request.Host.Port is { } number ? $":{number}" : "";
        context.Response.Redirect(
            $"{request.Scheme}://{service.GetHosts().First()}{port}{RequestTarget.Get(context, request.Path)}",
            permanent: true,
            preserveMethod: true
        );
        return Task.CompletedTask;
    }

    private RouteConfig CreateConfig()
    {
        RouteConfig config = new RouteConfig
        {
            RouteId = YarpClusterFactory.GetId(service),
            ClusterId = YarpClusterFactory.GetId(service),
            Match = new RouteMatch { Path = service.Path + "/{**path}" },
            MaxRequestBodySize = service.MaxBody,
            Metadata = new Dictionary<string, string> { [ServiceKey] = service.Id },
        }.WithTransformUseOriginalHostHeader();
        return service.StripsPath && service.Path.Length > 0 ? config.WithTransformPathRemovePrefix(service.Path) : config;
    }
}
