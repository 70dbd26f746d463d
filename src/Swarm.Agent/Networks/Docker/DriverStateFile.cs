// SPDX-License-Identifier: Apache-2.0
using System.Text.Json;
using Microsoft.Extensions.Logging;

namespace Swarm.Networking.Agent.Docker;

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
