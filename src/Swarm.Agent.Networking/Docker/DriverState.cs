// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>Plugin state that must survive a restart, because the engine does not replay requests.</summary>
internal sealed record DriverState
{
    /// <summary>The kernel boot ID under which the endpoints were created. Links do not survive a reboot.</summary>
    public string BootId { get; init; } = "";

    /// <summary>Maps Docker network IDs to cluster network IDs.</summary>
    public SortedDictionary<string, string> Networks { get; init; } = new(StringComparer.Ordinal);

    /// <summary>The endpoints, keyed by Docker endpoint ID.</summary>
    public SortedDictionary<string, DriverEndpoint> Endpoints { get; init; } = new(StringComparer.Ordinal);
}

/// <summary>A container's connection to a network.</summary>
/// <param name="NetworkId">The cluster network ID.</param>
/// <param name="Addresses">The addresses without prefix lengths.</param>
/// <param name="TaskId">The id of the task that holds the addresses.</param>
/// <param name="IsAttachment">Whether this is a user-started container whose task only reserves its addresses.</param>
internal sealed record DriverEndpoint(string NetworkId, IReadOnlyList<string> Addresses, string TaskId, bool IsAttachment)
{
    // Docker IDs have 64 hex digits, but link names are limited to 15 characters.
    private const string LinkPrefix = "swc";
    private const int LinkDigits = 12;

    /// <summary>
    /// The path of the container's network namespace, or null until the container joins. A value implies that the engine has stored the
    /// endpoint.
    /// </summary>
    public string? Sandbox { get; init; }

    /// <summary>Whether the task may reach only its own networks. This still holds after the managers forget the task.</summary>
    public bool IsInternal { get; init; }

    /// <summary>The DNS servers whose traffic is routed through the load balancer.</summary>
    public IReadOnlyList<string> DnsServers { get; init; } = [];

    /// <summary>Determines whether a link name can be derived from an endpoint ID.</summary>
    public static bool IsId(string? id) => id?.Length >= LinkDigits && id.All(char.IsAsciiLetterOrDigit);

    /// <summary>Converts this endpoint to a <c>ContainerEndpoint</c>.</summary>
    public ContainerEndpoint ToContainer(string id)
    {
        // A user-started container has one task per network, so only its sandbox identifies it across networks.
        string owner = IsAttachment && Sandbox is { Length: > 0 } sandbox ? sandbox : TaskId;
        return new ContainerEndpoint(id, NetworkId, owner, [.. Addresses.Select(IPAddress.Parse)], LinkPrefix + id[..LinkDigits])
        {
            DnsServers = [.. DnsServers.Select(IPAddress.Parse)],
            IsInternal = IsInternal,
        };
    }
}

/// <summary>Serializes the state without reflection.</summary>
[JsonSourceGenerationOptions(WriteIndented = true, PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(DriverState))]
internal sealed partial class DriverStateJson : JsonSerializerContext;

/// <summary>Persists the plugin state to a file. Not thread-safe.</summary>
/// <param name="path">The file path.</param>
/// <param name="logger">Logs file errors, which are not fatal.</param>
internal sealed class DriverStateFile(string path, ILogger logger)
{
    private const string BootIdFile = "/proc/sys/kernel/random/boot_id";

    /// <summary>Reads the state. Removes endpoints from before the last boot, because their links no longer exist.</summary>
    public DriverState Load()
    {
        string boot = File.Exists(BootIdFile) ? File.ReadAllText(BootIdFile).Trim() : "";
        try
        {
            if (JsonSerializer.Deserialize(File.ReadAllBytes(path), DriverStateJson.Default.DriverState) is { } state)
            {
                return state.BootId == boot ? state : new DriverState { BootId = boot, Networks = state.Networks };
            }
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            // This is the first start.
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            DockerPluginLog.StateNotRead(logger, path, e.Message);
        }

        return new DriverState { BootId = boot };
    }

    /// <summary>Replaces the file.</summary>
    public void Save(DriverState state)
    {
        try
        {
            // No need to flush: endpoints don't survive a power failure, and networks can be inferred from addresses.
            File.WriteAllBytes(path + ".new", JsonSerializer.SerializeToUtf8Bytes(state, DriverStateJson.Default.DriverState));
            File.Move(path + ".new", path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            DockerPluginLog.StateNotWritten(logger, path, e.Message);
        }
    }
}
