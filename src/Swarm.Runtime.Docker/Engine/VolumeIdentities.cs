// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Version = System.Version;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>Derives a volume's identity from its engine metadata.</summary>
internal static class VolumeIdentities
{
    // Older engines report the volume directory's modification time instead (moby#38274).
    private static readonly Version KeepsCreationTime = new(1, 43);

    public static bool IsAnonymous(string? volume) => volume?.Length == 64 && volume.All(char.IsAsciiHexDigitLower);

    /// <summary>Gets the identity of a volume, or null if it does not exist.</summary>
    public static async Task<string?> FindAsync(string volume, EngineAccess access, CancellationToken stop) =>
        await access.CallIfExistsAsync((client, token) => client.Volumes.InspectAsync(volume, token), stop) is { } found
            ? Of(found, (await access.ConnectAsync(stop)).Version)
            : null;

    public static string Of(VolumeResponse volume, Version engine)
    {
        if (volume.Labels is { } labels && labels.TryGetValue(EngineVolumes.CreatorLabel, out string? task))
        {
            return EngineVolumes.IdentityFromLabel(task);
        }

        // Normalize to UTC, because the engine's time zone can change.
        return
            engine >= KeepsCreationTime
            && DateTimeOffset.TryParse(volume.CreatedAt, CultureInfo.InvariantCulture, out DateTimeOffset created)
            ? EngineVolumes.IdentityFromCreation(created.UtcDateTime.ToString("O"))
            : EngineVolumes.ForeignIdentity;
    }
}
