// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Logging;

namespace Swarm.Agent.Networking;

/// <summary>The data that the plugin needs again after a restart. The engine does not repeat earlier requests.</summary>
internal sealed record DriverState
{
    /// <summary>The boot of the machine that the endpoints belong to. The kernel has no links of earlier boots.</summary>
    public string BootId { get; init; } = "";

    /// <summary>The networks: the id in the engine, and the id of the network object.</summary>
    public SortedDictionary<string, string> Networks { get; init; } = new(StringComparer.Ordinal);

    /// <summary>The endpoints by their id in the engine.</summary>
    public SortedDictionary<string, DriverEndpoint> Endpoints { get; init; } = new(StringComparer.Ordinal);
}

/// <summary>A container in a network.</summary>
/// <param name="NetworkId">The id of the network object.</param>
/// <param name="Addresses">The addresses without prefix lengths.</param>
/// <param name="TaskId">The id of the task that holds the addresses.</param>
/// <param name="IsAttachment">Whether the container belongs to a user, and the task only holds its addresses.</param>
internal sealed record DriverEndpoint(string NetworkId, IReadOnlyList<string> Addresses, string TaskId, bool IsAttachment)
{
    // Engines use 64 hexadecimal digits for ids. A link has a name of up to 15 characters.
    private const string LinkPrefix = "swc";
    private const int LinkDigits = 12;

    /// <summary>
    /// The file of the container's network namespace. Null until the container uses the endpoint. After that, the engine has stored the
    /// endpoint.
    /// </summary>
    public string? Sandbox { get; init; }

    /// <summary>Whether the task may reach only its own networks. This still holds after the managers forget the task.</summary>
    public bool IsInternal { get; init; }

    /// <summary>The DNS servers that the container uses through the balancer.</summary>
    public IReadOnlyList<string> DnsServers { get; init; } = [];

    /// <summary>Gets whether a link name can be created from the id of an endpoint.</summary>
    public static bool IsId(string? id) => id is { Length: >= LinkDigits } && id.All(char.IsAsciiLetterOrDigit);

    /// <summary>Converts the endpoint for the networks of the node.</summary>
    public ContainerEndpoint ToContainer(string id)
    {
        // A user's container has one task for each of its networks. Only the sandbox is the same in all networks.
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

/// <summary>Stores the state of the plugin in a file. Not thread-safe.</summary>
/// <param name="path">The path of the file.</param>
/// <param name="logger">Receives errors. The plugin continues without the file.</param>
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
            // The file is not flushed to disk. After a power failure, all its endpoints are gone, and the addresses show the networks.
            File.WriteAllBytes(path + ".new", JsonSerializer.SerializeToUtf8Bytes(state, DriverStateJson.Default.DriverState));
            File.Move(path + ".new", path, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            DockerPluginLog.StateNotWritten(logger, path, e.Message);
        }
    }
}
