// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Containers;
using Swarm.EngineApi.Standalone.Images;
using Swarm.EngineApi.Standalone.Objects;
using Swarm.EngineApi.Standalone.Systems;

namespace Swarm.EngineApi.Standalone;

/// <summary>All routes of the API for several engines.</summary>
internal static class StandaloneRoutes
{
    public static void Map(RouteGroup routes)
    {
        StandaloneContainerRoutes.Map(routes);
        StandaloneImageRoutes.Map(routes);
        StandaloneNetworkRoutes.Map(routes);
        StandaloneVolumeRoutes.Map(routes);
        StandaloneSystemRoutes.Map(routes);
    }
}
