// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Unix.Internal;

/// <summary>The file systems that a process sees. Immutable.</summary>
/// <param name="lines">Lines in proc_pid_mountinfo(5) format. Later mounts shadow earlier ones at the same mount point.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MountTable(IEnumerable<string> lines)
{
    private const string MountInfo = "/proc/self/mountinfo";

    private readonly Mount[] _mounts = [.. lines.Select(Parse).OfType<Mount>()];

    /// <summary>Reads this process's mounts. The table is empty if the system doesn't list them.</summary>
    public static MountTable Read()
    {
        try
        {
            return new MountTable(OperatingSystem.IsLinux() ? File.ReadAllLines(MountInfo) : []);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return new MountTable([]);
        }
    }

    /// <summary>Checks whether a path leads out of a directory, through a link or a file system that is mounted below it.</summary>
    public bool LeadsOutOf(string directory, string path)
    {
        string inside = ResolveLinks(Path.GetFullPath(directory)).TrimEnd('/') + "/";
        return !ResolveLinks(Path.GetFullPath(path)).StartsWith(inside, StringComparison.Ordinal)
            || Find(path)?.MountPoint.StartsWith(inside, StringComparison.Ordinal) == true;
    }

    /// <summary>Finds the mount that holds a path, which need not exist.</summary>
    internal Mount? Find(string path)
    {
        if (_mounts.Length == 0)
        {
            return null;
        }

        string real = ResolveLinks(Path.GetFullPath(path)) + "/";
        return _mounts
            .Where(mount => real.StartsWith(mount.MountPoint.TrimEnd('/') + "/", StringComparison.Ordinal))
            .OrderBy(static mount => mount.MountPoint.Length)
            .LastOrDefault();
    }

    private static string ResolveLinks(string path)
    {
        if (Path.GetDirectoryName(path) is not { } parent)
        {
            return path;
        }

        var entry = new FileInfo(Path.Combine(ResolveLinks(parent), Path.GetFileName(path)));
        try
        {
            return entry.LinkTarget is null ? entry.FullName : ResolveLinks(entry.ResolveLinkTarget(returnFinalTarget: true)!.FullName);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Opening the directory fails too, with a better message.
            return entry.FullName;
        }
    }

    private static Mount? Parse(string line)
    {
        if (line.Split(" - ") is not [var before, var after] || before.Split(' ') is not [_, _, _, var source, var mountPoint, ..])
        {
            return null;
        }

        // The kernel writes spaces and backslashes as octal escapes.
        mountPoint = mountPoint.Replace(@"\040", " ", StringComparison.Ordinal).Replace(@"\134", @"\", StringComparison.Ordinal);
        return new Mount(source, mountPoint, after.Split(' ')[0]);
    }
}

/// <summary>A mounted file system.</summary>
/// <param name="Source">The directory of the file system that is mounted.</param>
internal sealed record Mount(string Source, string MountPoint, string Type);
