// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Swarm.Agent.Networking;

/// <summary>
/// A request from the engine. The requests of all methods share their field names, so one type contains the fields of all requests. Unknown
/// fields are ignored.
/// </summary>
internal sealed record PluginRequest
{
    /// <summary>The id of the network in the engine, which differs from the id of the network object.</summary>
    [JsonPropertyName("NetworkID")]
    public string? NetworkId { get; init; }

    [JsonPropertyName("EndpointID")]
    public string? EndpointId { get; init; }

    /// <summary>The file of the container's network namespace. The file may not exist yet. All endpoints of a container have the same.</summary>
    public string? SandboxKey { get; init; }

    public EndpointInterface? Interface { get; init; }

    /// <summary>The options of the network, the endpoint or the address. Their values can have any type.</summary>
    public Dictionary<string, JsonElement>? Options { get; init; }

    public string? Pool { get; init; }

    [JsonPropertyName("PoolID")]
    public string? PoolId { get; init; }

    public string? Address { get; init; }

    /// <summary>Gets an option that is a text. Returns null if it is missing.</summary>
    public string? GetOption(string name) => Options is not null && Options.TryGetValue(name, out JsonElement value) ? TextOf(value) : null;

    /// <summary>Gets an option from a group of options. Returns null if it is missing.</summary>
    public string? GetOption(string group, string name) =>
        Options is not null
        && Options.TryGetValue(group, out JsonElement options)
        && options.ValueKind == JsonValueKind.Object
        && options.TryGetProperty(name, out JsonElement value)
            ? TextOf(value)
            : null;

    /// <summary>Gets whether the engine itself publishes ports of the container.</summary>
    public bool HasEnginePorts() =>
        Options is not null
        && Options.TryGetValue("com.docker.network.portmap", out JsonElement ports)
        && ports.ValueKind == JsonValueKind.Array
        && ports.GetArrayLength() > 0;

    private static string? TextOf(JsonElement value) => value.ValueKind == JsonValueKind.String ? value.GetString() : null;
}

/// <summary>The addresses of an endpoint, with prefix lengths.</summary>
internal sealed record EndpointInterface
{
    public string? Address { get; init; }

    [JsonPropertyName("AddressIPv6")]
    public string? AddressIPv6 { get; init; }

    public string? MacAddress { get; init; }
}
