// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.Versioning;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>
/// Represents a control group (cgroup v2) and its descendants. A process can create nested cgroups and move into them, so listing, killing
/// and removal are recursive. This class is thread-safe.
/// </summary>
/// <param name="path">The cgroup directory, which does not need to exist yet.</param>
[SupportedOSPlatform("linux")]
internal sealed class Cgroup(string path)
{
    private const string ProcessesFile = "cgroup.procs";
    private const string KillFile = "cgroup.kill";

    /// <summary>Gets the cgroup directory.</summary>
    internal string Path => path;

    /// <summary>Finds the mount point of the cgroup v2 hierarchy.</summary>
    /// <returns>The mount point, or null if cgroup v2 is unavailable.</returns>
    public static string? FindHierarchy() =>
        OperatingSystem.IsLinux() ? new[] { "/sys/fs/cgroup", "/sys/fs/cgroup/unified" }.FirstOrDefault(IsCgroup) : null;

    /// <summary>Checks whether a directory is a cgroup.</summary>
    /// <returns>True if the directory exists and is in a cgroup v2 hierarchy.</returns>
    public static bool IsCgroup(string directory) => LibC.FileSystemType(directory) == Linux.CGROUP2_SUPER_MAGIC;

    /// <summary>Creates the cgroup if it does not exist.</summary>
    /// <exception cref="IOException">The cgroup cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller does not have the required permission.</exception>
    public void Create() => Directory.CreateDirectory(path);

    /// <summary>Writes a cgroup setting, such as a resource limit.</summary>
    /// <param name="file">The name of the file, for example "memory.max".</param>
    /// <param name="value">The value, in the format the kernel expects.</param>
    /// <exception cref="IOException">The kernel rejected the value.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller does not have the required permission.</exception>
    public void Set(string file, string value) => File.WriteAllText(System.IO.Path.Combine(path, file), value);

    /// <summary>Reads a number that the kernel reports for this cgroup.</summary>
    /// <param name="file">The name of the file, for example "cpu.stat".</param>
    /// <param name="key">The key to read, such as "usage_usec", or null if the file contains a single number.</param>
    /// <returns>The value, or null if the cgroup, file or key does not exist.</returns>
    public long? GetNumber(string file, string? key = null)
    {
        try
        {
            string? line = key is null
                ? File.ReadAllText(System.IO.Path.Combine(path, file)).Trim()
                : File.ReadLines(System.IO.Path.Combine(path, file))
                    .FirstOrDefault(line => line.StartsWith(key + " ", StringComparison.Ordinal))
                    ?[(key.Length + 1)..];
            return long.TryParse(line, NumberStyles.None, CultureInfo.InvariantCulture, out long number) ? number : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Moves a process into this cgroup. Any children it starts afterward inherit the cgroup.</summary>
    /// <exception cref="IOException">The process does not exist, or cannot be moved.</exception>
    /// <exception cref="UnauthorizedAccessException">The caller does not have the required permission.</exception>
    public void Add(int processId) => Set(ProcessesFile, processId.ToString(CultureInfo.InvariantCulture));

    /// <summary>Gets the IDs of all processes in this cgroup and its descendants.</summary>
    /// <returns>The process IDs, or null if the cgroup does not exist.</returns>
    public IReadOnlyList<int>? GetProcesses()
    {
        if (ReadProcesses(path) is not { } own)
        {
            return null;
        }

        // Treat unreadable cgroups as empty: they were removed concurrently, or are threaded and have their processes listed by an
        // ancestor.
        return [.. own, .. Descendants(path).SelectMany(static directory => ReadProcesses(directory) ?? [])];
    }

    /// <summary>
    /// Kills all processes in descendant cgroups, leaving those directly in this cgroup running. Before Linux 5.14 this has no effect; kill
    /// the processes returned by <see cref="GetProcesses"/> instead.
    /// </summary>
    /// <param name="exceptProcessId">The ID of a process whose cgroup is skipped, or 0 to skip none.</param>
    public void KillNested(int exceptProcessId = 0)
    {
        foreach (string directory in Children(path))
        {
            var nested = new Cgroup(directory);
            if (nested.GetProcesses() is { Count: > 0 } processes && !processes.Contains(exceptProcessId))
            {
                TryKill(directory);
            }
        }
    }

    /// <summary>Removes this cgroup and its descendants.</summary>
    /// <returns>False if a cgroup still contains processes or cannot be removed.</returns>
    public bool TryRemove()
    {
        // Remove children before their parents.
        foreach (string directory in Enumerable.Reverse(Descendants(path)).Append(path))
        {
            try
            {
                Directory.Delete(directory);
            }
            catch (DirectoryNotFoundException)
            {
                // Already removed.
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }

        return true;
    }

    // Returns parents before their children.
    private static List<string> Descendants(string directory)
    {
        List<string> all = [.. Children(directory)];
        for (int i = 0; i < all.Count; i++)
        {
            all.AddRange(Children(all[i]));
        }

        return all;
    }

    private static string[] Children(string directory)
    {
        try
        {
            return Directory.GetDirectories(directory);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static void TryKill(string directory)
    {
        string file = System.IO.Path.Combine(directory, KillFile);
        try
        {
            if (File.Exists(file))
            {
                File.WriteAllText(file, "1");
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The cgroup has already been removed or is threaded.
        }
    }

    private static int[]? ReadProcesses(string directory)
    {
        try
        {
            string[] lines = File.ReadAllLines(System.IO.Path.Combine(directory, ProcessesFile));
            return [.. lines.Select(static line => int.Parse(line, CultureInfo.InvariantCulture))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
