// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization;

namespace Swarm.Agent.Networking;

/// <summary>A response to the engine. Fields that a method does not use are null and are not sent.</summary>
internal sealed record PluginResponse
{
    /// <summary>The response for methods that return nothing.</summary>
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

    /// <summary>The container's default gateway, or null if the engine provides external connectivity.</summary>
    public string? Gateway { get; init; }

    public string? GatewayIPv6 { get; init; }

    /// <summary>Additional routes for the container.</summary>
    public IReadOnlyList<StaticRoute>? StaticRoutes { get; init; }

    /// <summary>Additional information about an endpoint.</summary>
    public IReadOnlyDictionary<string, string>? Value { get; init; }

    /// <summary>The error message for network driver methods.</summary>
    public string? Err { get; init; }

    /// <summary>The error message for IPAM driver methods.</summary>
    public string? Error { get; init; }

    /// <summary>Whether to send the error with an HTTP error status, which is the only way to fail a plugin activation.</summary>
    [JsonIgnore]
    public bool IsUnavailable { get; init; }

    /// <summary>Creates an error response.</summary>
    /// <param name="reason">A single-line message that the Docker CLI shows to the user.</param>
    public static PluginResponse Fail(string reason) => new() { Err = reason, Error = reason };
}

/// <summary>The link that the engine moves into a container.</summary>
/// <param name="SrcName">The link name in the host namespace.</param>
/// <param name="DstPrefix">The name prefix inside the container, to which the engine appends a number.</param>
internal sealed record InterfaceName(string SrcName, string DstPrefix);

/// <summary>A static route to add to a container.</summary>
/// <param name="Destination">The destination in CIDR notation.</param>
/// <param name="RouteType">0 for a route through a next hop.</param>
/// <param name="NextHop">The next-hop address.</param>
internal sealed record StaticRoute(string Destination, int RouteType, string NextHop);

/// <summary>Serializes messages without reflection.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(PluginRequest))]
[JsonSerializable(typeof(PluginResponse))]
internal sealed partial class PluginJson : JsonSerializerContext;
