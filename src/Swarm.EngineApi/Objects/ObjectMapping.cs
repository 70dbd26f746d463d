// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Objects;

/// <summary>Converts the parts that most objects have.</summary>
internal static class ObjectMapping
{
    /// <summary>Converts the version of an object.</summary>
    public static DockerObjectVersion ToVersion(Meta? meta) => new() { Index = meta?.Version?.Index ?? 0 };

    /// <summary>Converts options. Without options, the result is null.</summary>
    public static Dictionary<string, string>? ToMap(MapField<string, string>? map) =>
        map is { Count: > 0 } ? Items.Copy(map) : null;

    /// <summary>
    /// Copies the labels of a task or an engine, without the data that this project stores there. Docker's API has no such data.
    /// </summary>
    /// <returns>A new map. Empty if users have set no labels.</returns>
    public static Dictionary<string, string> GetUserLabels(MapField<string, string>? map)
    {
        Dictionary<string, string> labels = Items.Copy(map);
        foreach (string name in labels.Keys.Where(static name => name.StartsWith("swarm.ext.v1.", StringComparison.Ordinal)).ToArray())
        {
            labels.Remove(name);
        }

        return labels;
    }

    /// <summary>Converts the driver of an object.</summary>
    public static DockerDriver? ToDriver(Driver? driver) =>
        driver is null ? null : new DockerDriver { Name = driver.Name, Options = ToMap(driver.Options) };

    /// <summary>Converts the driver in a request.</summary>
    public static Driver? ToDriver(DockerDriver? driver) =>
        driver is null ? null : new Driver { Name = driver.Name, Options = { Items.Of(driver.Options) } };

    /// <summary>Creates the name and the labels of a spec.</summary>
    public static Annotations ToAnnotations(string name, Dictionary<string, string>? labels) =>
        new() { Name = name, Labels = { Items.Of(labels) } };
}
