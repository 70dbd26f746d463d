// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>
/// A control group (cgroup v2) and all cgroups below it. A process can create cgroups below its own and move to them. So all methods include
/// these cgroups. Thread-safe.
/// </summary>
/// <param name="path">The directory of the cgroup. It does not need to exist.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public sealed class Cgroup(string path)
{
    private const string ProcessesFile = "cgroup.procs";
    private const string KillFile = "cgroup.kill";

    /// <summary>Gets the directory of the cgroup.</summary>
    internal string Path => path;

    /// <summary>Finds the mount point of the cgroup v2 hierarchy.</summary>
    /// <returns>The directory, or null if this system has no cgroup v2.</returns>
    public static string? FindHierarchy() =>
        OperatingSystem.IsLinux() ? new[] { "/sys/fs/cgroup", "/sys/fs/cgroup/unified" }.FirstOrDefault(IsCgroup) : null;

    /// <summary>Checks whether a directory is a cgroup.</summary>
    /// <returns>True if the directory exists and is in a cgroup v2 hierarchy.</returns>
    public static bool IsCgroup(string directory) => LibC.FileSystemType(directory) == Linux.CGROUP2_SUPER_MAGIC;

    /// <summary>Creates the cgroup if it does not exist.</summary>
    /// <exception cref="IOException">The cgroup cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">This program has no permission.</exception>
    public void Create() => Directory.CreateDirectory(path);

    /// <summary>Writes a setting, for example a limit.</summary>
    /// <param name="file">The name of the file, for example "memory.max".</param>
    /// <param name="value">The value in the format of the kernel.</param>
    /// <exception cref="IOException">The kernel rejects the value.</exception>
    /// <exception cref="UnauthorizedAccessException">This program has no permission.</exception>
    public void Set(string file, string value) => File.WriteAllText(System.IO.Path.Combine(path, file), value);

    /// <summary>Reads a number that the kernel reports for this cgroup.</summary>
    /// <param name="file">The name of the file, for example "cpu.stat".</param>
    /// <param name="key">The name of the value in the file, for example "usage_usec". Null if the file contains only one number.</param>
    /// <returns>The number. Null if the cgroup, the file or the value does not exist.</returns>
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

    /// <summary>Moves a process to this cgroup. Its later child processes also belong to the cgroup.</summary>
    /// <exception cref="IOException">The process does not exist, or cannot be moved.</exception>
    /// <exception cref="UnauthorizedAccessException">This program has no permission.</exception>
    public void Add(int processId) => Set(ProcessesFile, processId.ToString(CultureInfo.InvariantCulture));

    /// <summary>Gets the ids of all processes in this cgroup and in the cgroups below it.</summary>
    /// <returns>The process ids, or null if the cgroup does not exist.</returns>
    public IReadOnlyList<int>? GetProcesses()
    {
        if (ReadProcesses(path) is not { } own)
        {
            return null;
        }

        // Cgroups that are removed in the meantime contain no processes. Threaded cgroups report their processes in the cgroup above.
        return [.. own, .. Descendants(path).SelectMany(static directory => ReadProcesses(directory) ?? [])];
    }

    /// <summary>
    /// Kills all processes in the cgroups below this cgroup. Processes directly in this cgroup continue. Does nothing before Linux 5.14: kill
    /// the processes of <see cref="GetProcesses"/> then.
    /// </summary>
    /// <param name="exceptProcessId">Keeps the cgroup that contains this process. 0 for none.</param>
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

    /// <summary>Removes this cgroup and the cgroups below it.</summary>
    /// <returns>False if a cgroup still contains processes or cannot be removed.</returns>
    public bool TryRemove()
    {
        // The deepest cgroups come last in this list.
        foreach (string directory in Enumerable.Reverse(Descendants(path)).Append(path))
        {
            try
            {
                Directory.Delete(directory);
            }
            catch (DirectoryNotFoundException)
            {
                // The cgroup is already removed.
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }

        return true;
    }

    // Lists each cgroup before the cgroups below it.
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
            // The cgroup is already removed, or is threaded.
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
