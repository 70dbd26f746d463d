// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Swarm.Core.Internal;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Networks;
using Swarm.Runtime.Internal;

namespace Swarm.EngineApi.Events;

/// <summary>A Docker Engine event.</summary>
/// <param name="Time">The timestamp in Unix nanoseconds.</param>
/// <param name="Json">The JSON, including its trailing newline.</param>
internal readonly record struct EngineEvent(long Time, ReadOnlyMemory<byte> Json);

/// <summary>Reads events from the node's Docker Engine for one client.</summary>
/// <param name="version">The client's API version.</param>
/// <param name="filters">The client's filters as JSON, passed through to the engine.</param>
/// <param name="time">The time provider for retry delays.</param>
internal sealed class EngineEventReader(INodeEngine engine, Version version, string filters, TimeProvider time)
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>Opens a stream of events.</summary>
    /// <param name="since">The start time, or null for the engine's default.</param>
    /// <param name="until">The end time, or null to stream indefinitely.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    /// <returns>The stream, or null if the engine is missing or not responding.</returns>
    public Task<Stream?> OpenAsync(long? since, long? until, CancellationToken cancellationToken)
    {
        var path = new StringBuilder("/events?filters=").Append(Uri.EscapeDataString(filters));
        if (since is { } start)
        {
            path.Append("&since=").Append(UnixTime.Format(start));
        }

        if (until is { } end)
        {
            path.Append("&until=").Append(UnixTime.Format(end));
        }

        return engine.OpenAsync(path.ToString(), version, cancellationToken);
    }

    /// <summary>Reads events until the stream ends or the engine connection is lost.</summary>
    /// <param name="stream">The stream to read and then dispose. Null is treated as empty.</param>
    /// <param name="cancellationToken">Cancels reading.</param>
    public async IAsyncEnumerable<EngineEvent> ReadAsync(Stream? stream, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var reader = new StreamReader(stream ?? Stream.Null);
        while (await ReadLineAsync(reader, cancellationToken) is { } line)
        {
            if (FindTime(line) is { } time && await TranslateAsync(line, cancellationToken) is { } shown)
            {
                yield return new EngineEvent(time, Encoding.UTF8.GetBytes(shown + "\n"));
            }
        }
    }

    /// <summary>Reads new events until canceled, reconnecting if the engine restarts.</summary>
    /// <param name="stream">The initial stream, or null if the engine is not responding yet.</param>
    /// <param name="since">The start time of the initial stream.</param>
    /// <param name="until">The end time, or null to stream indefinitely.</param>
    /// <param name="cancellationToken">Stops reading.</param>
    public async IAsyncEnumerable<EngineEvent> FollowAsync(
        Stream? stream,
        long since,
        long? until,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        while (true)
        {
            await foreach (EngineEvent e in ReadAsync(stream, cancellationToken))
            {
                since = Math.Max(since, e.Time + 1);
                yield return e;
            }

            await Task.Delay(RetryDelay, time, cancellationToken);
            stream = await OpenAsync(since, until, cancellationToken);
        }
    }

    // Containers join a cluster network through a hidden backing network in the engine. Pass on only its connect and disconnect events,
    // rewritten with the cluster network's ID.
    private async Task<string?> TranslateAsync(string line, CancellationToken cancellationToken)
    {
        if (
            !line.Contains($"\"type\":\"{ContainerNetwork.DriverPrefix}", StringComparison.Ordinal)
            || JsonFields.Parse(Encoding.UTF8.GetBytes(line)) is not { } e
            || e.GetText("Type") != "network"
        )
        {
            return line;
        }

        if (e.GetText("Action") is not ("connect" or "disconnect") || e["Actor"]?["Attributes"] is not JsonObject attributes)
        {
            return null;
        }

        attributes["type"] = NetworkObjects.Overlay;
        string id = e["Actor"].GetText("ID");
        using JsonDocument? network = await engine.GetAsync($"/networks/{id}", cancellationToken);
        e["Actor"]!["ID"] = network is null ? id : EngineNetworkReader.GetClusterNetworkId(network.RootElement) ?? id;
        return JsonFields.WriteText(e);
    }

    private static async Task<string?> ReadLineAsync(StreamReader reader, CancellationToken cancellationToken)
    {
        try
        {
            return await reader.ReadLineAsync(cancellationToken);
        }
        catch (Exception e) when (EngineLink.IsConnectionError(e))
        {
            return null;
        }
    }

    private static long? FindTime(string line)
    {
        try
        {
            using JsonDocument json = JsonDocument.Parse(line);
            return json.RootElement.TryGetProperty("timeNano", out JsonElement time) ? time.GetInt64() : null;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or FormatException)
        {
            // The engine stopped in the middle of a line.
            return null;
        }
    }
}
