// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Nodes;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Standalone.Engines;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>Merges the container lists from all engines for <c>docker ps</c>.</summary>
internal static class ContainerList
{
    private const string ClientName = "Docker-Client/";

    /// <summary>The first Docker CLI version that hides names containing a slash unless <c>--no-trunc</c> is set.</summary>
    private static readonly Version WithoutSlashes = new(29, 4);

    // Other filters need data that only the engine has.
    private static readonly string[] Supported = ["id", "status", "label", "name", "node"];

    /// <summary>Merges container lists, newest first.</summary>
    /// <param name="lists">The response from each engine.</param>
    /// <param name="gone">The containers on unreachable engines.</param>
    /// <param name="limit">The maximum number of containers, or 0 for no limit.</param>
    /// <param name="client">The client's User-Agent header.</param>
    public static JsonArray Merge(
        IEnumerable<(EngineDetails Engine, JsonNode List)> lists,
        IEnumerable<FoundContainer> gone,
        int limit,
        string client
    )
    {
        IEnumerable<JsonObject> responding = lists.SelectMany(list =>
            list.List.AsItems().OfType<JsonObject>().Select(container => Change(container, list.Engine))
        );
        JsonObject[] all = [.. responding.Concat(gone.Select(Create)).OrderByDescending(static c => c.GetNumber("Created"))];
        foreach (JsonObject container in IsWithoutSlashes(client) ? all : [])
        {
            // A container that is being removed has no name.
            if (container.GetItems("Names").FirstOrDefault().AsText() is { Length: > 0 } name)
            {
                container["Names"] = new JsonArray([name, name[name.LastIndexOf('/')..]]);
            }
        }

        return all.Take(limit > 0 ? limit : int.MaxValue).ToJson();
    }

    /// <summary>Determines whether a container on an unreachable engine matches the filters.</summary>
    public static bool Matches(FoundContainer container, Filters filters) =>
        filters.Count == Supported.Count(filters.Has)
        && filters.MatchesPrefix("id", container.Container.Id)
        && filters.Matches("status", container.Container.State)
        && filters.Matches("node", container.Engine.Name)
        && filters.MatchesLabels("label", container.Container.Labels.ToDictionary())
        && (
            !filters.Has("name")
            || filters["name"].Any(name => container.Container.Name.Contains(name.Trim('^', '$', '/'), StringComparison.Ordinal))
        );

    /// <summary>Qualifies a container name with its engine, for example <c>/node-1/web</c>.</summary>
    public static string AddEngine(string name, EngineDetails engine) => $"/{engine.Name}/{name.TrimStart('/')}";

    private static JsonObject Change(JsonObject container, EngineDetails engine)
    {
        container["Names"] = new JsonArray([.. container.GetItems("Names").Select(name => (JsonNode?)AddEngine(name.AsText(), engine))]);
        if (container["Ports"] is JsonArray ports)
        {
            PublishedPorts.Change(ports, "IP", engine.IpAddress);
        }

        return container;
    }

    private static JsonObject Create(FoundContainer found)
    {
        ContainerRecord container = found.Container;
        return new JsonObject
        {
            ["Id"] = container.Id,
            ["Names"] = new JsonArray([AddEngine(container.Name, found.Engine)]),
            ["Image"] = container.Image,
            ["ImageID"] = container.ImageId,
            ["Command"] = container.Command,
            ["Created"] = container.CreatedAt,
            ["Ports"] = new JsonArray(),
            ["Labels"] = JsonFields.CreateLabels(container.Labels),
            ["State"] = container.State,
            ["Status"] = "Host Down",
            ["HostConfig"] = new JsonObject(),
            ["NetworkSettings"] = new JsonObject { ["Networks"] = new JsonObject() },
            ["Mounts"] = new JsonArray(),
        };
    }

    // The user agent looks like "Docker-Client/29.4.1 (linux)".
    private static bool IsWithoutSlashes(string client)
    {
        if (!client.StartsWith(ClientName, StringComparison.Ordinal))
        {
            return false;
        }

        string version = string.Concat(client[ClientName.Length..].TakeWhile(static c => char.IsAsciiDigit(c) || c == '.'));
        return Version.TryParse(version, out Version? parsed) && parsed >= WithoutSlashes;
    }
}
