// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using System.Threading.Channels;
using Swarm.EngineApi.Events;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

/// <summary>
/// Merges the events from all engines into one stream. When an engine reconnects, its stream resumes after the last event received.
/// </summary>
internal static class EventMerger
{
    // Bounds memory use by applying backpressure to the engines when the client is slow.
    private const int MaxPendingEvents = 256;

    /// <summary>Handles <c>GET /events</c>.</summary>
    public static async Task SendAsync(StandaloneCluster cluster, EngineRequest request)
    {
        (IReadOnlyList<string> names, _, string filters) = NodeFilter.Split(request.Http.Request.Query);
        long? since = UnixTime.Parse(request.Query("since"));
        long? until = UnixTime.Parse(request.Query("until"));
        using CancellationTokenSource stop = LongRunningRequest.CreateCancellationSource(request.Http);

        // Open the streams before starting the response, so that the client misses no subsequent events.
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
            await LongRunningRequest.StartResponseAsync(request.Http, EngineJson.ContentType);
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

    // When "until" is set, the engine closes the stream itself, so don't reconnect.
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

/// <summary>Tags events with their source engine, as Classic Swarm did.</summary>
internal static class EventLine
{
    /// <summary>Adds the engine's ID, IP address and name to an event.</summary>
    /// <param name="line">The event as JSON.</param>
    /// <param name="engine">The engine that sent it.</param>
    /// <returns>The event, terminated by a newline.</returns>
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
