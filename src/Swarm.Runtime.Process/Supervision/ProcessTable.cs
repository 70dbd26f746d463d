// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>One process, as /proc reports it.</summary>
/// <param name="Pid">The process id.</param>
/// <param name="Parent">The process id of the parent.</param>
/// <param name="Session">The session id.</param>
/// <param name="IsDead">True if the process has ended, but its parent has not read its exit code.</param>
/// <param name="StartTime">The start time in clock ticks since boot. Together with the process id and the boot id, it identifies a process
/// permanently.</param>
internal readonly record struct ProcessEntry(int Pid, int Parent, int Session, bool IsDead, ulong StartTime)
{
    /// <summary>The CPU time of the process, and of its child processes that have ended.</summary>
    public TimeSpan CpuTime { get; init; }

    /// <summary>The memory that the process uses. Several processes can share a part of it.</summary>
    public long MemoryBytes { get; init; }
}

/// <summary>Reads /proc. Processes can end at any time. A process that has ended is reported as missing.</summary>
internal static class ProcessTable
{
    // The indexes of fields in /proc/PID/stat. The first field is the state, which follows the name in brackets.
    private const int StateField = 0;
    private const int ParentField = 1;
    private const int SessionField = 3;
    private const int FirstTimeField = 11;
    private const int TimeFields = 4;
    private const int StartTimeField = 19;
    private const int MemoryField = 21;

    // The kernel reports times in this unit on all systems that this executor supports.
    private const int TicksPerSecond = 100;

    /// <summary>The id of the current boot. It changes with each start of the machine.</summary>
    public static string BootId { get; } = File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();

    /// <summary>Reads one process. Returns null if it does not exist.</summary>
    public static ProcessEntry? Read(int pid)
    {
        if (TryRead($"/proc/{pid.ToString(CultureInfo.InvariantCulture)}/stat") is not { } bytes)
        {
            return null;
        }

        // The name can contain any character, also brackets. So the fields are counted after the last bracket.
        string text = Encoding.Latin1.GetString(bytes);
        string[] fields = text[(text.LastIndexOf(')') + 2)..].Split(' ');
        return new ProcessEntry(
            pid,
            int.Parse(fields[ParentField], CultureInfo.InvariantCulture),
            int.Parse(fields[SessionField], CultureInfo.InvariantCulture),
            fields[StateField] is "Z" or "X",
            ulong.Parse(fields[StartTimeField], CultureInfo.InvariantCulture)
        )
        {
            CpuTime = TimeSpan.FromSeconds(
                fields.Skip(FirstTimeField).Take(TimeFields).Sum(static f => long.Parse(f, CultureInfo.InvariantCulture))
                    / (double)TicksPerSecond
            ),
            MemoryBytes = long.Parse(fields[MemoryField], CultureInfo.InvariantCulture) * Environment.SystemPageSize,
        };
    }

    /// <summary>Reads all processes, ordered by id.</summary>
    public static List<ProcessEntry> ReadAll() => [.. ListIds().Order().Select(Read).OfType<ProcessEntry>()];

    /// <summary>Whether a process runs as this user.</summary>
    public static bool HasProcessOf(uint user) => ListIds().Any(pid => OwnerOf(pid) == user && Read(pid) is { IsDead: false });

    /// <summary>
    /// Reads an environment variable from the start of a process. Returns null if the variable is missing or access is denied.
    /// </summary>
    public static string? ReadVariable(int pid, string name)
    {
        if (TryRead($"/proc/{pid.ToString(CultureInfo.InvariantCulture)}/environ") is not { } environment)
        {
            return null;
        }

        byte[] prefix = Encoding.UTF8.GetBytes(name + "=");
        ReadOnlySpan<byte> rest = environment;
        while (!rest.IsEmpty)
        {
            int end = rest.IndexOf((byte)0);
            ReadOnlySpan<byte> entry = end < 0 ? rest : rest[..end];
            if (entry.StartsWith(prefix))
            {
                return Encoding.UTF8.GetString(entry[prefix.Length..]);
            }

            rest = end < 0 ? default : rest[(end + 1)..];
        }

        return null;
    }

    /// <summary>
    /// Gets the target of an open descriptor of a process. Returns null if the descriptor is missing or access is denied.
    /// </summary>
    public static string? ReadDescriptor(int pid, int descriptor)
    {
        try
        {
            return File.ResolveLinkTarget(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}/fd/{descriptor}"), false)?.FullName;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Sends a signal to this process. Never sends it to another process that has reused the id.</summary>
    /// <returns>True if the signal was sent.</returns>
    public static bool Signal(ProcessEntry process, int signal)
    {
        // The comparison comes after opening, because only then the descriptor identifies the compared process.
        using SafeFileHandle? pidFd = ProcessWatcher.OpenProcess(process.Pid);
        return pidFd is not null
            && Read(process.Pid)?.StartTime == process.StartTime
            && LibC.syscall(Linux.SYS_pidfd_send_signal, pidFd, signal, 0, 0) == 0;
    }

    private static IEnumerable<int> ListIds()
    {
        foreach (string path in Directory.EnumerateDirectories("/proc"))
        {
            if (int.TryParse(Path.GetFileName(path.AsSpan()), NumberStyles.None, CultureInfo.InvariantCulture, out int pid))
            {
                yield return pid;
            }
        }
    }

    // The directory belongs to the effective user, which is much cheaper to get than the status file.
    private static uint? OwnerOf(int pid)
    {
        try
        {
            return FileStatus.Get(string.Create(CultureInfo.InvariantCulture, $"/proc/{pid}")).User;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private static byte[]? TryRead(string path)
    {
        try
        {
            return File.ReadAllBytes(path) is { Length: > 0 } bytes ? bytes : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
