// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Clusters;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;

namespace Swarm.EngineApi.Systems;

/// <summary>The request with which each client starts: it selects the version, and reads the state of the node.</summary>
internal static class PingRoutes
{
    public static void Map(RouteGroup routes)
    {
        routes.Head("/_ping", static request => PingAsync(request, ReadOnlyMemory<byte>.Empty));
        routes.Get("/_ping", static request => PingAsync(request, "OK"u8.ToArray()));
    }

    private static Task PingAsync(EngineRequest request, ReadOnlyMemory<byte> body)
    {
        var headers = request.Http.Response.Headers;
        headers.CacheControl = "no-cache, no-store, must-revalidate";
        headers.Pragma = "no-cache";
        headers["Builder-Version"] = "2";
        headers[EngineLink.IdentityHeader] = EngineLink.Identity;
        headers["Swarm"] = NodeStates.GetStateAndRole(request.Node.Node.Status);
        return request.WriteAsync(body, "text/plain; charset=utf-8");
    }
}
