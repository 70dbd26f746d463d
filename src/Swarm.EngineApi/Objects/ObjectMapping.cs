// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Objects;

/// <summary>Converts the fields common to most objects.</summary>
internal static class ObjectMapping
{
    /// <summary>Sets a message's ID, version and timestamps.</summary>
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

    /// <summary>Copies options, or returns null if there are none.</summary>
    public static Dictionary<string, string>? ToMap(MapField<string, string>? map) => map is { Count: > 0 } ? CopyMap(map) : null;

    /// <summary>Copies task or engine labels, omitting the internal extension labels that Docker's API doesn't have.</summary>
    /// <returns>A new dictionary, which is empty if there are no user-defined labels.</returns>
    public static Dictionary<string, string> GetUserLabels(MapField<string, string>? map)
    {
        Dictionary<string, string> labels = CopyMap(map);
        foreach (string name in labels.Keys.Where(static name => name.StartsWith("swarm.ext.v1.", StringComparison.Ordinal)).ToArray())
        {
            labels.Remove(name);
        }

        return labels;
    }

    /// <summary>Creates a spec's annotations from a name and labels.</summary>
    public static Annotations ToAnnotations(string name, Dictionary<string, string>? labels) =>
        new() { Name = name, Labels = { labels ?? [] } };
}
