// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Unix.Internal;

/// <summary>Detects directories that are deleted together with their container. This class is thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ContainerStorage
{
    /// <summary>
    /// Checks whether the process is running in a Linux container and the directory is not on a volume. Returns false if this cannot be
    /// determined.
    /// </summary>
    public static bool IsTemporary(string directory)
    {
        bool isDeclared =
            Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER")?.ToUpperInvariant() is "TRUE" or "1"
            || Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;
        bool hasEngineFile = File.Exists("/.dockerenv") || File.Exists("/run/.containerenv");
        if (!isDeclared && !hasEngineFile)
        {
            return false;
        }

        MountTable mounts = MountTable.Read();
        return (isDeclared || !BootsFromDisk(mounts)) && IsTemporary(directory, mounts);
    }

    /// <summary>Checks whether a directory is on the root file system, in memory or in a Kubernetes emptyDir.</summary>
    internal static bool IsTemporary(string directory, MountTable mounts) =>
        mounts.Find(directory) is { } mount
        && (
            mount.MountPoint == "/"
            || mount.Type is "tmpfs" or "ramfs"
            || mount.Source.Contains("/kubernetes.io~empty-dir/", StringComparison.Ordinal)
        );

    /// <summary>Checks for a machine whose disk was exported from a container, and therefore still has the engine's marker file.</summary>
    internal static bool BootsFromDisk(MountTable mounts) => mounts.Find("/") is { Source: "/", Type: "ext4" or "xfs" };
}
