// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Objects;

/// <summary>Converts the parts that most objects have.</summary>
internal static class ObjectMapping
{
    /// <summary>Sets the id, the version and the times of a message.</summary>
    public static T WithIdAndTimes<T>(this T message, IStoreObject stored)
        where T : DockerObject
    {
        message.Id = stored.Id;
        message.Version.Index = stored.Meta?.Version?.Index ?? 0;
        message.CreatedAt = GoTime.FormatStored(stored.Meta?.CreatedAt);
        message.UpdatedAt = GoTime.FormatStored(stored.Meta?.UpdatedAt);
        return message;
    }

    /// <summary>Copies labels or options.</summary>
    public static Dictionary<string, string> CopyMap(MapField<string, string>? map) => map is null ? [] : new(map);

    /// <summary>Converts options. Without options, the result is null.</summary>
    public static Dictionary<string, string>? ToMap(MapField<string, string>? map) => map is { Count: > 0 } ? CopyMap(map) : null;

    /// <summary>
    /// Copies the labels of a task or an engine, without the data that this project stores there. Docker's API has no such data.
    /// </summary>
    /// <returns>A new map. Empty if users have set no labels.</returns>
    public static Dictionary<string, string> GetUserLabels(MapField<string, string>? map)
    {
        Dictionary<string, string> labels = CopyMap(map);
        foreach (string name in labels.Keys.Where(static name => name.StartsWith("swarm.ext.v1.", StringComparison.Ordinal)).ToArray())
        {
            labels.Remove(name);
        }

        return labels;
    }

    /// <summary>Creates the name and the labels of a spec.</summary>
    public static Annotations ToAnnotations(string name, Dictionary<string, string>? labels) =>
        new() { Name = name, Labels = { labels ?? [] } };
}
