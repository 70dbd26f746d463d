// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>Detects directories that are deleted together with their container.</summary>
internal static class ContainerStorage
{
    /// <summary>Checks whether this program runs in a Linux container, and a directory is not on a volume. False if this is unknown.</summary>
    /// <param name="directory">An absolute path.</param>
    public static bool IsTemporary(string directory)
    {
        try
        {
            bool isContainer =
                File.Exists("/.dockerenv")
                || File.Exists("/run/.containerenv")
                || Environment.GetEnvironmentVariable("DOTNET_RUNNING_IN_CONTAINER") == "true"
                || Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") is not null;
            return isContainer && IsTemporary(directory, File.ReadAllLines("/proc/self/mounts"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Checks whether a directory is on the root file system, or in memory.</summary>
    /// <param name="directory">An absolute path.</param>
    /// <param name="mounts">Lines in the format of fstab(5). A later mount hides an earlier mount at the same place.</param>
    public static bool IsTemporary(string directory, IEnumerable<string> mounts) =>
        mounts
            .Select(static line => line.Split(' '))
            .Where(static fields => fields.Length > 2)
            .Select(static fields => (Place: fields[1].Replace(@"\040", " ", StringComparison.Ordinal).TrimEnd('/') + "/", Type: fields[2]))
            .Where(mount => (directory + "/").StartsWith(mount.Place, StringComparison.Ordinal))
            .OrderBy(static mount => mount.Place.Length)
            .LastOrDefault()
            is
                ("/", _)
                or
                (_, "tmpfs");
}
