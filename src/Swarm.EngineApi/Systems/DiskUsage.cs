// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Text.Json;
using Swarm.Api.Objects;
using Swarm.EngineApi.Forwarding;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.EngineApi.Volumes;

namespace Swarm.EngineApi.Systems;

/// <summary>
/// Creates the response to <c>GET /system/df</c>: the disk usage of the engine, and the volumes of the cluster. The engine does not know
/// these volumes.
/// </summary>
internal static class DiskUsage
{
    private const string Volumes = "Volumes";

    private static readonly JsonWriterOptions Options = new() { Encoder = GoJsonEncoder.Plain };

    /// <summary>Sends the response.</summary>
    public static async Task SendAsync(EngineRequest request)
    {
        List<JsonElement> volumes = GetVolumes(request);
        using JsonDocument? engine = volumes.Count == 0 ? null : await ReadEngineAsync(
            request, "/system/df" + request.Http.Request.QueryString);
        if (engine is null)
        {
            // The engine also responds with the reason if it cannot measure its disk usage.
            await request.Engine.ForwardAsync(request);
            return;
        }

        await request.WriteAsync(Write(engine.RootElement, volumes), EngineJson.ContentType);
    }

    /// <summary>Gets the volumes of the cluster, if the client requests volumes and this node is a manager.</summary>
    public static List<JsonElement> GetVolumes(EngineRequest request)
    {
        string?[] types = [.. request.Http.Request.Query["type"]];
        bool isRequested = types.Length == 0 || types.Contains("volume");
        return isRequested && request.Version >= VolumeRoutes.FirstVersion && request.Node.Node.Manager is { } manager
            ? [.. ClusterObjects.InOrder(manager.Writer.Committed.All<Volume>()).Select(static v => EngineJson.ToElement(Describe(v)))]
            : [];
    }

    private static DockerVolume Describe(Volume volume)
    {
        DockerVolume description = VolumeMapping.ToDocker(volume);
        description.UsageData = new DockerVolumeUsage
        {
            RefCount = volume.PublishStatus.Count,
            Size = volume.VolumeInfo?.CapacityBytes ?? 0,
        };
        return description;
    }

    /// <summary>
    /// Reads a response of the engine. Engines with many files need minutes to measure volumes and containers, so there is no time limit.
    /// </summary>
    /// <param name="request">The request.</param>
    /// <param name="path">The path and query without a version.</param>
    /// <returns>The response. Null if there is no engine, if it does not respond, or if it returns an error.</returns>
    public static async Task<JsonDocument?> ReadEngineAsync(EngineRequest request, string path)
    {
        try
        {
            await using Stream? body = await request.Engine.OpenAsync(path, request.Version, request.Aborted);
            return body is null ? null : await JsonDocument.ParseAsync(body, cancellationToken: request.Aborted);
        }
        catch (Exception e) when (e is JsonException || EngineLink.IsConnectionError(e))
        {
            return null;
        }
    }

    private static ReadOnlyMemory<byte> Write(JsonElement engine, List<JsonElement> volumes)
    {
        var output = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(output, Options))
        {
            writer.WriteStartObject();
            foreach (JsonProperty property in engine.EnumerateObject())
            {
                if (property.Name != Volumes)
                {
                    property.WriteTo(writer);
                    continue;
                }

                writer.WriteStartArray(Volumes);
                if (property.Value.ValueKind == JsonValueKind.Array)
                {
                    foreach (JsonElement volume in property.Value.EnumerateArray())
                    {
                        volume.WriteTo(writer);
                    }
                }

                volumes.ForEach(volume => volume.WriteTo(writer));
                writer.WriteEndArray();
            }

            writer.WriteEndObject();
        }

        output.Write("\n"u8);
        return output.WrittenMemory;
    }
}
