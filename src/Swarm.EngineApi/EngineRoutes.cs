// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Images;
using Swarm.EngineApi.Logs;
using Swarm.EngineApi.Networks;
using Swarm.EngineApi.Nodes;
using Swarm.EngineApi.Secrets;
using Swarm.EngineApi.Services;
using Swarm.EngineApi.Systems;
using Swarm.EngineApi.Tasks;
using Swarm.EngineApi.Volumes;

namespace Swarm.EngineApi;

/// <summary>All routes of the API. The Docker Engine of the node handles all other requests.</summary>
internal static class EngineRoutes
{
    // The engine also has these paths, but for a cluster of its own.
    private static readonly PathString[] ClusterPaths = ["/swarm", "/nodes", "/services", "/tasks", "/secrets", "/configs"];

    public static void Map(RouteGroup routes)
    {
        PingRoutes.Map(routes);
        ClusterRoutes.Map(routes);
        ServiceRoutes.Map(routes);
        DistributionRoutes.Map(routes);
        TaskRoutes.Map(routes);
        NodeRoutes.Map(routes);
        SecretRoutes.Map(routes);
        ConfigRoutes.Map(routes);
        NetworkRoutes.Map(routes);
        ConnectionRoutes.Map(routes);
        VolumeRoutes.Map(routes);
        LogRoutes.Map(routes);
        EventRoutes.Map(routes);
        SystemRoutes.Map(routes);
        ClusterContainers.Map(routes);
        routes.Other(static request => Array.Exists(ClusterPaths, EngineTransformer.GetPath(request.Http).StartsWithSegments)
            ? throw EngineApiException.NoRoute()
            : request.Engine.ForwardAsync(request));
    }
}
