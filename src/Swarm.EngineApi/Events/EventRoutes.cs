// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Events;

/// <summary>The route that streams cluster and Docker Engine events.</summary>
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
        using CancellationTokenSource stop = LongRunningRequest.CreateCancellationSource(request.Http);
        using EventSubscription subscription = events.Subscribe(filter);
        var reader = new EngineEventReader(engine, request.Version, request.Query("filters"), time);
        await new EventStream(request.Http, subscription, reader, time).SendAsync(since, until, stop.Token);
    }
}

/// <summary>Streams cluster and Docker Engine events to one client as newline-delimited JSON.</summary>
/// <param name="http">The client's request.</param>
/// <param name="cluster">The source of cluster events.</param>
/// <param name="engine">The source of engine events.</param>
internal sealed class EventStream(HttpContext http, EventSubscription cluster, EngineEventReader engine, TimeProvider time)
{
    /// <summary>Streams events until the end of the requested time range.</summary>
    /// <param name="since">The start time in Unix nanoseconds. If neither time is given, only new events are sent.</param>
    /// <param name="until">The end time, or null to stream indefinitely.</param>
    /// <param name="stop">Canceled when the client disconnects or the application stops.</param>
    public async Task SendAsync(long? since, long? until, CancellationToken stop)
    {
        // The engine doesn't mark where its history ends, so request past and live events separately.
        long now = UnixTime.GetNow(time);
        bool isPast = until <= now;
        List<EngineEvent> history = since is null && until is null ? [] : await ReadHistoryAsync(since, isPast ? until!.Value : now, stop);
        await using Stream? live = isPast ? null : await engine.OpenAsync(now + 1, until, stop);
        await LongRunningRequest.StartResponseAsync(http, EngineJson.ContentType);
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

        // OrderBy is stable, so events with equal timestamps keep their order.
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
            // Complete the response normally, which is harmless if the client has disconnected.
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

    // Clamp to the timer limit of a few weeks, which is longer than clients wait in practice.
    private static TimeSpan GetDelay(long nanoseconds) => TimeSpan.FromMilliseconds(Math.Min((nanoseconds / 1_000_000) + 1, int.MaxValue));
}
