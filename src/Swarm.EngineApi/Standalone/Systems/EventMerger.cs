// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>Sends the events of all engines in one stream. An engine that was gone continues with the events after its last one.</summary>
internal static class EventMerger
{
    // If the client reads too slowly, the engines wait. So the stream needs little memory.
    private const int MaxPendingEvents = 256;

    /// <summary>Handles <c>GET /events</c>.</summary>
    public static async Task SendAsync(StandaloneCluster cluster, EngineRequest request)
    {
        (IReadOnlyList<string> names, _, string filters) = NodeFilter.Split(request.Http.Request.Query);
        long? since = UnixTime.Parse(request.Query("since"));
        long? until = UnixTime.Parse(request.Query("until"));
        using CancellationTokenSource stop = LongRequest.CreateStop(request.Http);

        // The streams are open before the response starts, so the client misses no later event.
        IEnumerable<EngineMember> members = names.Count > 0 ? cluster.GetReady(names) : cluster.Members;
        EngineStream[] streams = await Task.WhenAll(
            members.Select(async member =>
            {
                var events = new EngineEventReader(member.Engine, request.Version, filters, cluster.Time);
                bool isReady = member.Status.State == EngineState.Ready;
                return new EngineStream(member, events, isReady ? await events.OpenAsync(since, until, stop.Token) : null);
            })
        );
        long start = since ?? UnixTime.GetNow(cluster.Time);
        var all = Channel.CreateBounded<ReadOnlyMemory<byte>>(MaxPendingEvents);
        Task reading = ReadAllAsync(streams, start, until, all.Writer, stop.Token);
        try
        {
            await LongRequest.StartResponseAsync(request.Http, EngineJson.ContentType);
            await foreach (ReadOnlyMemory<byte> line in all.Reader.ReadAllAsync(stop.Token))
            {
                await request.Http.Response.Body.WriteAsync(line, stop.Token);
                await request.Http.Response.Body.FlushAsync(stop.Token);
            }
        }
        finally
        {
            await stop.CancelAsync();
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task ReadAllAsync(
        EngineStream[] streams,
        long since,
        long? until,
        ChannelWriter<ReadOnlyMemory<byte>> all,
        CancellationToken stop
    )
    {
        try
        {
            await Task.WhenAll(streams.Select(stream => ReadAsync(stream, since, until, all, stop)));
        }
        finally
        {
            all.TryComplete();
        }
    }

    // An engine ends a stream with an end itself.
    private static async Task ReadAsync(
        EngineStream stream,
        long since,
        long? until,
        ChannelWriter<ReadOnlyMemory<byte>> all,
        CancellationToken stop
    )
    {
        IAsyncEnumerable<EngineEvent> events = until is null
            ? stream.Events.FollowAsync(stream.First, since, until, stop)
            : stream.Events.ReadAsync(stream.First, stop);
        await foreach (EngineEvent e in events)
        {
            await all.WriteAsync(stream.Member.Details is { } engine ? EventLine.Change(e.Json.Span, engine) : e.Json, stop);
        }
    }

    private sealed record EngineStream(EngineMember Member, EngineEventReader Events, Stream? First);
}

/// <summary>Adds the engine to its events, as the first Swarm did.</summary>
internal static class EventLine
{
    /// <summary>Changes an event.</summary>
    /// <param name="line">The event as JSON text.</param>
    /// <param name="engine">The engine that sent it.</param>
    /// <returns>The event with a line end.</returns>
    public static ReadOnlyMemory<byte> Change(ReadOnlySpan<byte> line, EngineDetails engine)
    {
        JsonNode message = JsonFields.Parse(line) ?? new JsonObject();
        if (message.Get("Actor") is JsonObject actor)
        {
            if (actor["Attributes"] is not JsonObject attributes)
            {
                attributes = new JsonObject();
                actor["Attributes"] = attributes;
            }

            attributes["node.id"] = engine.Id;
            attributes["node.ip"] = engine.IpAddress;
            attributes["node.name"] = engine.Name;
        }

        return JsonFields.Write(message);
    }
}
