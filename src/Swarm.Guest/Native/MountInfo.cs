// SPDX-License-Identifier: Apache-2.0
using System.Text;

namespace Swarm.Guest;

/// <summary>Reads the container's mounts. See proc_pid_mountinfo(5).</summary>
internal static class MountInfo
{
    /// <summary>Returns each mount's ID, parent, device, root, mount point, options, optional fields, a dash, type, source and more options.</summary>
    public static List<string[]> Read()
    {
        string[] lines = Descriptor.ReadText("/proc/self/mountinfo", maxBytes: 256 << 10).Split('\n');
        return [.. Array.FindAll(Array.ConvertAll(lines, static line => line.Split(' ')), static fields => fields.Length > 6)];
    }

    /// <summary>Returns whether a mount is a whole tmpfs. A part of one belongs to the node.</summary>
    public static bool IsOwnMemory(string[] fields) => fields[3] == "/" && fields.AsSpan(Array.IndexOf(fields, "-") + 1) is ["tmpfs", ..];

    /// <summary>Returns whether a mount is one of gVisor's overlays, which end with the container. Those of Linux name their layers.</summary>
    public static bool IsRuntimeOverlay(string[] fields) =>
        fields.AsSpan(Array.IndexOf(fields, "-") + 1) is ["overlay", ..] && !fields[^1].Contains("lowerdir", StringComparison.Ordinal);

    public static string GetPath(string[] fields) =>
        new StringBuilder(fields[4]).Replace(@"\040", " ").Replace(@"\011", "\t").Replace(@"\012", "\n").Replace(@"\134", @"\").ToString();
}
