// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Events;

/// <summary>The route for the events of the cluster and of the node's Docker Engine.</summary>
internal static class EventRoutes
{
    public static void Map(RouteGroup routes) => routes.Get("/events", static async request =>
    {
        long? since = UnixTime.Parse(request.Query("since"));
        long? until = UnixTime.Parse(request.Query("until"));
        if (until < since)
        {
            throw EngineApiException.BadRequest(
                $"`since` time ({request.Query("since")}) cannot be after `until` time ({request.Query("until")})");
        }

        var filter = new EventFilter(Filters.Parse(request.Query("filters")));
        TimeProvider time = request.Get<TimeProvider>();
        using CancellationTokenSource stop = LongRequest.CreateStop(request.Http);
        using EventSubscription events = request.Get<ClusterEvents>().Subscribe(filter);
        var engine = new EngineEventReader(request.Engine, request.Version, request.Query("filters"), time);
        await new EventStream(request.Http, events, engine, time).SendAsync(since, until, stop.Token);
    });
}
