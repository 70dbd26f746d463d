// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Swarm.Agent.Networking;

/// <summary>
/// A request from the engine. Field names are consistent across methods, so one type covers them all. Unknown fields are ignored.
/// </summary>
internal sealed record PluginRequest
{
    /// <summary>The Docker network ID, which differs from the cluster network ID.</summary>
    [JsonPropertyName("NetworkID")]
    public string? NetworkId { get; init; }

    [JsonPropertyName("EndpointID")]
    public string? EndpointId { get; init; }

    /// <summary>The path of the container's network namespace, shared by all its endpoints. The file may not exist yet.</summary>
    public string? SandboxKey { get; init; }

    public EndpointInterface? Interface { get; init; }

    /// <summary>The network, endpoint or address options. Values can be of any JSON type.</summary>
    public Dictionary<string, JsonElement>? Options { get; init; }

    public string? Pool { get; init; }

    [JsonPropertyName("PoolID")]
    public string? PoolId { get; init; }

    public string? Address { get; init; }

    /// <summary>Gets a string option, or null if it is missing.</summary>
    public string? GetOption(string name) => Options is not null && Options.TryGetValue(name, out JsonElement value) ? TextOf(value) : null;

    /// <summary>Gets a string option nested in a group, or null if it is missing.</summary>
    public string? GetOption(string group, string name) =>
        Options is not null
        && Options.TryGetValue(group, out JsonElement options)
        && options.ValueKind == JsonValueKind.Object
        && options.TryGetProperty(name, out JsonElement value)
            ? TextOf(value)
            : null;

    /// <summary>Determines whether the engine publishes any of the container's ports.</summary>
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
