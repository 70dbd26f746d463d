// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Internal;

namespace Swarm.Hosting;

/// <summary>Detects directories that are deleted together with their container.</summary>
internal static class ContainerStorage
{
    public const string SingleHostRisk =
        "all jobs, services and sandboxes will be forgotten when this container is replaced. Mount a volume there, "
        + "or set --state-dir (in C#: SwarmNodeOptions.StateDirectory) to a directory on a volume";

    public const string PeerRisk =
        "this node is ephemeral: it leaves the cluster when it stops. If all hosts stop at once, the stored objects are lost. "
        + "Mount a volume there, or accept the risk by setting SwarmNodeOptions.Storage.IsEphemeral = true";

    /// <summary>
    /// Checks whether the process is running in a Linux container and the directory is not on a volume. Returns false if this cannot be
    /// determined.
    /// </summary>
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
            return isContainer && IsTemporary(directory, File.ReadAllLines("/proc/self/mountinfo"));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Checks whether a directory is on the root file system, a tmpfs or a Kubernetes emptyDir.</summary>
    /// <param name="directory">An absolute path.</param>
    /// <param name="mounts">Lines in proc_pid_mountinfo(5) format. Later mounts shadow earlier ones at the same mount point.</param>
    public static bool IsTemporary(string directory, IEnumerable<string> mounts)
    {
        Mount? mount = mounts
            .Select(Parse)
            .OfType<Mount>()
            .Where(mount => (directory + "/").StartsWith(mount.MountPoint, StringComparison.Ordinal))
            .OrderBy(static mount => mount.MountPoint.Length)
            .LastOrDefault();
        return mount is not null
            && (
                mount.MountPoint == "/"
                || mount.Type == "tmpfs"
                || mount.Source.Contains("/kubernetes.io~empty-dir/", StringComparison.Ordinal)
            );
    }

    private static Mount? Parse(string line)
    {
        if (line.Split(" - ") is not [var before, var after] || before.Split(' ') is not [_, _, _, var source, var place, ..])
        {
            return null;
        }

        return new Mount(source, place.Replace(@"\040", " ", StringComparison.Ordinal).TrimEnd('/') + "/", after.Split(' ')[0]);
    }

    private sealed record Mount(string Source, string MountPoint, string Type);
}

/// <summary>
/// Indicates whether the state directory is deleted with its container. Simulations register an instance to bypass detection.
/// </summary>
internal sealed record StateStorage(bool IsTemporary)
{
    public static StateStorage Of(INodeIdentityStore identity) =>
        new(identity is NodeStateDirectory directory && ContainerStorage.IsTemporary(directory.Path));
}
