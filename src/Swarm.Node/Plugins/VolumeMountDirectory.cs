// SPDX-License-Identifier: Apache-2.0
using Swarm.Unix.Internal;

namespace Swarm.Hosting;

/// <summary>Chooses where a node mounts cluster volumes. Emptying its state directory, a common remedy, must not empty them too.</summary>
internal static class VolumeMountDirectory
{
    /// <summary>Returns an absolute path, because storage plugins have a different working directory.</summary>
    /// <param name="mountsVolumes">Whether the node has a storage plugin. Otherwise, no directory is created.</param>
    /// <param name="isInContainerOnly">
    /// Tells whether a path exists only in this process's container. Default: <see cref="ContainerStorage.IsTemporary(string)"/>.
    /// </param>
    public static string Choose(string stateDirectory, bool mountsVolumes, Func<string, bool>? isInContainerOnly = null)
    {
        string state = Path.TrimEndingDirectorySeparator(Path.GetFullPath(stateDirectory));
        string inside = Path.Combine(state, "volumes");
        string beside = state + "-volumes";

        // The agent has a record for each volume that is mounted, and running tasks depend on its path.
        string records = Path.Combine(inside, "records");
        if (!mountsVolumes || (Directory.Exists(records) && Directory.EnumerateFiles(records).Any()))
        {
            return inside;
        }

        // The plugin and the engine must see the same files.
        isInContainerOnly ??= ContainerStorage.IsTemporary;
        if (isInContainerOnly(beside) && !isInContainerOnly(inside))
        {
            return inside;
        }

        try
        {
            Directory.CreateDirectory(beside);
            return beside;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A service's user often owns nothing but its state directory.
            return inside;
        }
    }
}
