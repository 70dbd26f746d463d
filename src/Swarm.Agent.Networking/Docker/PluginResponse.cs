// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;

namespace Swarm.Agent.Networking;

/// <summary>A response to the engine. Fields that a method does not use are null and are not sent.</summary>
internal sealed record PluginResponse
{
    /// <summary>The response of methods that return nothing.</summary>
    public static PluginResponse Empty { get; } = new();

    public IReadOnlyList<string>? Implements { get; init; }

    public string? Scope { get; init; }

    public string? ConnectivityScope { get; init; }

    [JsonPropertyName("RequiresMACAddress")]
    public bool? RequiresMacAddress { get; init; }

    public bool? RequiresRequestReplay { get; init; }

    public string? LocalDefaultAddressSpace { get; init; }

    public string? GlobalDefaultAddressSpace { get; init; }

    [JsonPropertyName("PoolID")]
    public string? PoolId { get; init; }

    public string? Pool { get; init; }

    /// <summary>An address with its prefix length.</summary>
    public string? Address { get; init; }

    public EndpointInterface? Interface { get; init; }

    public InterfaceName? InterfaceName { get; init; }

    /// <summary>The way of a container to the outside. Null if the engine connects it to the outside.</summary>
    public string? Gateway { get; init; }

    public string? GatewayIPv6 { get; init; }

    /// <summary>Additional routes of a container.</summary>
    public IReadOnlyList<StaticRoute>? StaticRoutes { get; init; }

    /// <summary>Additional information about an endpoint.</summary>
    public IReadOnlyDictionary<string, string>? Value { get; init; }

    /// <summary>The error text of network methods.</summary>
    public string? Err { get; init; }

    /// <summary>The error text of address methods.</summary>
    public string? Error { get; init; }

    /// <summary>Creates the response to a request that failed.</summary>
    /// <param name="reason">The reason in one line. Users see it in the output of the engine's client.</param>
    public static PluginResponse Fail(string reason) => new() { Err = reason, Error = reason };
}

/// <summary>The link that the engine moves into a container.</summary>
/// <param name="SrcName">The name of the link in the namespace of the host.</param>
/// <param name="DstPrefix">The first part of its new name. The engine adds a number.</param>
internal sealed record InterfaceName(string SrcName, string DstPrefix);

/// <summary>A route of a container.</summary>
/// <param name="Destination">The destination with its prefix length.</param>
/// <param name="RouteType">0 for a route through another machine.</param>
/// <param name="NextHop">The address of the other machine.</param>
internal sealed record StaticRoute(string Destination, int RouteType, string NextHop);

/// <summary>Serializes messages without reflection.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PluginRequest))]
[JsonSerializable(typeof(PluginResponse))]
internal sealed partial class PluginJson : JsonSerializerContext;
