// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Events;

/// <summary>The route for the events of the cluster and of the node's Docker Engine.</summary>
internal sealed class EventRoutes(ClusterEvents events, INodeEngine engine, TimeProvider time)
{
    public static void Map(RouteGroup<EventRoutes> routes) => routes.Get("/events", static (r, request) => r.ReadAsync(request));

    private async Task ReadAsync(EngineRequest request)
    {
        long? since = UnixTime.Parse(request.Query("since"));
        long? until = UnixTime.Parse(request.Query("until"));
        if (until < since)
        {
            throw EngineApiException.BadRequest(
                $"`since` time ({request.Query("since")}) cannot be after `until` time ({request.Query("until")})"
            );
        }

        var filter = new EventFilter(Filters.Parse(request.Query("filters")));
        using CancellationTokenSource stop = LongRequest.CreateStop(request.Http);
        using EventSubscription subscription = events.Subscribe(filter);
        var reader = new EngineEventReader(engine, request.Version, request.Query("filters"), time);
        await new EventStream(request.Http, subscription, reader, time).SendAsync(since, until, stop.Token);
    }
}

/// <summary>Sends the events of the cluster and of the Docker Engine to one client, one JSON text in each line.</summary>
/// <param name="http">The request of the client.</param>
/// <param name="cluster">The events of the cluster.</param>
/// <param name="engine">The events of the engine.</param>
internal sealed class EventStream(HttpContext http, EventSubscription cluster, EngineEventReader engine, TimeProvider time)
{
    /// <summary>Sends the events. Completes at the end of the requested time.</summary>
    /// <param name="since">The time of the oldest event in nanoseconds. Null: only new events.</param>
    /// <param name="until">The time at which the stream ends. Null: never.</param>
    /// <param name="stop">Ends the stream when the client has disconnected, or the program stops.</param>
    public async Task SendAsync(long? since, long? until, CancellationToken stop)
    {
        // The engine does not say where its history ends. So one request reads the events until now, and another one the later events.
        long now = UnixTime.GetNow(time);
        bool isPast = until <= now;
        List<EngineEvent> history = since is null && until is null ? [] : await ReadHistoryAsync(since, isPast ? until!.Value : now, stop);
        await using Stream? live = isPast ? null : await engine.OpenAsync(now + 1, until, stop);
        await LongRequest.StartResponseAsync(http, EngineJson.ContentType);
        foreach (EngineEvent e in history)
        {
            await http.Response.Body.WriteAsync(e.Json, stop);
        }

        if (!isPast)
        {
            await FollowAsync(live, now, until, stop);
        }
    }

    private async Task<List<EngineEvent>> ReadHistoryAsync(long? since, long until, CancellationToken stop)
    {
        List<EngineEvent> events =
        [
            .. cluster
                .History.Where(e => e.TimeNano >= (since ?? 0) && e.TimeNano <= until)
                .Select(static e => new EngineEvent(e.TimeNano, Write(e))),
        ];
        await foreach (EngineEvent e in engine.ReadAsync(await engine.OpenAsync(since, until, stop), stop))
        {
            events.Add(e);
        }

        // Events with the same time keep their order.
        return [.. events.OrderBy(static e => e.Time)];
    }

    private async Task FollowAsync(Stream? live, long now, long? until, CancellationToken stop)
    {
        using var limit = new CancellationTokenSource(until is { } end ? GetDelay(end - now) : Timeout.InfiniteTimeSpan, time);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        using var writing = new SemaphoreSlim(1);
        try
        {
            await Task.WhenAll(SendClusterAsync(writing, ended.Token), SendEngineAsync(live, now, until, writing, ended.Token));
        }
        catch (OperationCanceledException) when (ended.IsCancellationRequested)
        {
            // The response ends normally. If the client has disconnected, nobody reads its end.
        }
    }

    private async Task SendClusterAsync(SemaphoreSlim writing, CancellationToken cancellationToken)
    {
        await foreach (DockerEvent e in cluster.Events.ReadAllAsync(cancellationToken))
        {
            await WriteAsync(Write(e), writing, cancellationToken);
        }
    }

    private async Task SendEngineAsync(Stream? live, long now, long? until, SemaphoreSlim writing, CancellationToken cancellationToken)
    {
        await foreach (EngineEvent e in engine.FollowAsync(live, now + 1, until, cancellationToken))
        {
            await WriteAsync(e.Json, writing, cancellationToken);
        }
    }

    private async Task WriteAsync(ReadOnlyMemory<byte> line, SemaphoreSlim writing, CancellationToken cancellationToken)
    {
        await writing.WaitAsync(cancellationToken);
        try
        {
            await http.Response.Body.WriteAsync(line, cancellationToken);
        }
        finally
        {
            writing.Release();
        }
    }

    private static ReadOnlyMemory<byte> Write(DockerEvent e) => EngineJson.Write(e, escapesHtml: true);

    // Timers have a maximum of some weeks. No client waits longer.
    private static TimeSpan GetDelay(long nanoseconds) => TimeSpan.FromMilliseconds(Math.Min((nanoseconds / 1_000_000) + 1, int.MaxValue));
}
