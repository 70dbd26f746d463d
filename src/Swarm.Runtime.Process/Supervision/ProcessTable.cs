// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Swarm.Unix;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>A process as reported by /proc.</summary>
/// <param name="Pid">The process ID.</param>
/// <param name="Parent">The parent process ID.</param>
/// <param name="Session">The session ID.</param>
/// <param name="IsDead">Whether the process is a zombie: it has exited but has not been reaped.</param>
/// <param name="StartTime">
/// The start time in clock ticks since boot. Together with the PID and boot ID, it uniquely identifies a process.
/// </param>
internal readonly record struct ProcessEntry(int Pid, int Parent, int Session, bool IsDead, ulong StartTime)
{
    /// <summary>Gets the CPU time used by the process and its reaped children.</summary>
    public TimeSpan CpuTime { get; init; }

    /// <summary>Gets the resident set size, which includes pages shared with other processes.</summary>
    public long MemoryBytes { get; init; }
}

/// <summary>Reads process information from /proc. A process that disappears mid-read is reported as missing.</summary>
internal static class ProcessTable
{
    // Field indexes in /proc/PID/stat, counting from the state field that follows the parenthesized name.
    private const int StateField = 0;
    private const int ParentField = 1;
    private const int SessionField = 3;
    private const int FirstTimeField = 11;
    private const int TimeFields = 4;
    private const int StartTimeField = 19;
    private const int MemoryField = 21;

    // USER_HZ, which is the same on every supported platform.
    private const int TicksPerSecond = 100;

    /// <summary>Gets the kernel's boot ID, which changes on every reboot.</summary>
    public static string BootId { get; } = File.ReadAllText("/proc/sys/kernel/random/boot_id").Trim();

    /// <summary>Reads one process. Returns null if it does not exist.</summary>
    public static ProcessEntry? Read(int pid)
    {
        if (TryRead($"/proc/{pid.ToString(CultureInfo.InvariantCulture)}/stat") is not { } bytes)
        {
            return null;
        }

        // The name can itself contain parentheses, so parse from the last closing one.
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

    /// <summary>Reads all processes, ordered by PID.</summary>
    public static List<ProcessEntry> ReadAll() => [.. ListIds().Order().Select(Read).OfType<ProcessEntry>()];

    /// <summary>Determines whether any process is running as the given user.</summary>
    public static bool HasProcessOwnedBy(uint user) => ListIds().Any(pid => OwnerOf(pid) == user && Read(pid) is { IsDead: false });

    /// <summary>Reads a variable from a process's initial environment. Returns null if it is not set or access is denied.</summary>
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

    /// <summary>Gets the path that a process's file descriptor points to, or null if it is not open or access is denied.</summary>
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

    /// <summary>Sends a signal to a process, guarding against PID reuse.</summary>
    /// <returns>True if the signal was sent.</returns>
    public static bool Signal(ProcessEntry process, int signal)
    {
        // Check the start time after opening the pidfd, to be sure that both refer to the same process.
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

    // /proc/PID is owned by the effective user, and a stat is much cheaper than reading the status file.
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
