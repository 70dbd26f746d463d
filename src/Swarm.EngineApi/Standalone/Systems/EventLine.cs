// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Systems;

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
                actor["Attributes"] = attributes = new JsonObject();
            }

            attributes["node.id"] = engine.Id;
            attributes["node.ip"] = engine.IpAddress;
            attributes["node.name"] = engine.Name;
        }

        return JsonFields.Write(message);
    }
}
