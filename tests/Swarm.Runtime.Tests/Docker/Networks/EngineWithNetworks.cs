// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Swarm.Runtime.Docker.Tests.Networks;

/// <summary>The networks and containers of a fake engine.</summary>
internal sealed class EngineWithNetworks
{
    private readonly Lock _lock = new();
    private readonly List<JsonObject> _networks = [];
    private int _created;

    /// <summary>Each container's network names.</summary>
    public ConcurrentDictionary<string, string[]> Containers { get; } = new(StringComparer.Ordinal);

    /// <summary>The containers that are not running.</summary>
    public HashSet<string> Stopped { get; init; } = [];

    /// <summary>Labels by container. Containers without an entry belong to users.</summary>
    public Dictionary<string, Dictionary<string, string>> ContainerLabels { get; } = new(StringComparer.Ordinal);

    /// <summary>The driver of the networks that already exist.</summary>
    public string Driver { get; init; } = "bridge";

    /// <summary>The state of the engine's own Swarm mode.</summary>
    public string SwarmState { get; init; } = "inactive";

    public IReadOnlyList<string> Names
    {
        get
        {
            lock (_lock)
            {
                return [.. _networks.Select(static n => (string)n["Name"]!)];
            }
        }
    }

    /// <summary>Adds a network that already exists.</summary>
    public void Add(string name, string? owner = null, string? networkId = null, params string[] endpoints)
    {
        lock (_lock)
        {
            var labels = new JsonObject();
            if (owner is not null)
            {
                labels["swarm.owner.node.id"] = owner;
                labels["swarm.ext.v1.network.id"] = networkId;
            }

            _networks.Add(
                new JsonObject
                {
                    ["Id"] = $"n{_created++}",
                    ["Name"] = name,
                    [nameof(Driver)] = Driver,
                    ["Labels"] = labels,
                    [nameof(Containers)] = new JsonObject(
                        endpoints.Select(static e =>
                            KeyValuePair.Create<string, JsonNode?>("container-of-" + e, new JsonObject { ["EndpointID"] = e })
                        )
                    ),
                }
            );
        }
    }

    /// <summary>Removes a network, as a user would.</summary>
    public void Remove(string name) => Read(all => all.RemoveAll(n => (string)n["Name"]! == name));

    public async Task AnswerAsync(FakeCall call)
    {
        string[] path = call.Path.Split('/');
        switch (call.Method, path[1], path[^1])
        {
            case ("GET", "events", _):
                await call.BeginAsync();
                await call.HangAsync();
                break;
            case ("GET", "info", _):
                await call.JsonAsync($$$"""{"Swarm":{"LocalNodeState":"{{{SwarmState}}}"}}""");
                break;
            case ("GET", "networks", "networks"):
                await call.JsonAsync(Read(static all => JsonSerializer.Serialize(all)));
                break;
            case ("GET", "networks", var id):
                await (
                    Read(all => all.Find(n => (string)n["Id"]! == id)?.ToJsonString()) is { } found
                        ? call.JsonAsync(found)
                        : call.RejectAsync(404, "no such network")
                );
                break;
            case ("POST", "networks", "create"):
                await call.JsonAsync($$"""{"Id":"{{Create(call.Body)}}"}""", 201);
                break;
            case ("DELETE", "networks", var id):
                Read(all => all.RemoveAll(n => (string)n["Id"]! == id));
                await call.NoContentAsync();
                break;
            case ("GET", "containers", "json") when path.Length == 3:
                await call.JsonAsync(
                    JsonSerializer.Serialize(
                        Containers
                            .Where(c =>
                                c.Value.Any(n => call.Query.Contains($"\"{n}\"", StringComparison.Ordinal))
                                || (
                                    call.Query.Contains("swarm.owner.node.id", StringComparison.Ordinal)
                                    && ContainerLabels.ContainsKey(c.Key)
                                )
                            )
                            .Where(c => !Stopped.Contains(c.Key) || !call.Query.Contains("\"running\"", StringComparison.Ordinal))
                            .Select(c => new { Id = c.Key, Labels = ContainerLabels.GetValueOrDefault(c.Key) })
                    )
                );
                break;
            case ("GET", "containers", "json") when Containers.TryGetValue(path[2], out string[]? joined):
                await call.JsonAsync(
                    JsonSerializer.Serialize(
                        new
                        {
                            Id = path[2],
                            State = new { Running = true },
                            Config = new { Labels = ContainerLabels.GetValueOrDefault(path[2]) },
                            NetworkSettings = new
                            {
                                Networks = joined.ToDictionary(static n => n, static n => new { Aliases = (string[])["alias-in-" + n] }),
                            },
                        }
                    )
                );
                break;
            case ("DELETE", "containers", var id):
                Containers.TryRemove(id, out _);
                await call.NoContentAsync();
                break;
            case ("POST", "networks", "disconnect"):
                string network = Read(all => (string)all.Find(n => (string)n["Id"]! == path[2])!["Name"]!);
                Change((string)JsonNode.Parse(call.Body)!["Container"]!, joined => [.. joined.Where(n => n != network)]);
                await call.JsonAsync("");
                break;
            case ("POST", "containers", "create"):
                await call.JsonAsync("""{"Id":"c1"}""", 201);
                break;
            case (_, "images", "create"):
                await call.JsonAsync("{}");
                break;
            case (_, "images", _):
                await call.JsonAsync("""{"Id":"sha256:1","Os":"linux"}""");
                break;
            case ("POST", "networks", "connect"):
                Change((string)JsonNode.Parse(call.Body)!["Container"]!, joined => [.. joined, path[2]]);
                await call.JsonAsync("");
                break;
            default:
                await call.RejectAsync(404, "no such thing");
                break;
        }
    }

    private void Change(string container, Func<string[], string[]> change) =>
        Containers[container] = change(Containers.GetValueOrDefault(container, []));

    private T Read<T>(Func<List<JsonObject>, T> read)
    {
        lock (_lock)
        {
            return read(_networks);
        }
    }

    private string Create(string body)
    {
        lock (_lock)
        {
            JsonNode request = JsonNode.Parse(body)!;
            string id = $"n{_created++}";
            _networks.Add(
                new JsonObject
                {
                    ["Id"] = id,
                    ["Name"] = request["Name"]!.DeepClone(),
                    [nameof(Driver)] = request[nameof(Driver)]!.DeepClone(),
                    ["Labels"] = request["Labels"]!.DeepClone(),
                }
            );
            return id;
        }
    }
}
