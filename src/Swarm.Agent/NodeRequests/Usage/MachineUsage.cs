// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Runtime;

namespace Swarm.Agent.Requests;

/// <summary>Measures machine-wide resource usage on Linux. See proc(5) for the file formats.</summary>
internal static class MachineUsage
{
    private const double TicksPerSecond = 100;

    /// <summary>Returns CPU time since boot and memory in use, or null if they are unavailable.</summary>
    public static TaskResourceUsage? Measure()
    {
        try
        {
            return OperatingSystem.IsLinux() ? Parse(File.ReadAllLines("/proc/stat"), File.ReadAllLines("/proc/meminfo")) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or OverflowException)
        {
            // A sandbox may hide these files. Tasks can still be measured.
            return null;
        }
    }

    /// <summary>Parses /proc/stat and /proc/meminfo, excluding idle time, I/O wait and cache memory.</summary>
    public static TaskResourceUsage? Parse(string[] stat, string[] memory) =>
        Numbers(stat, "cpu ") is [var user, var nice, var system, _, _, var interrupts, var softInterrupts, ..]
        && Numbers(memory, "MemTotal:") is [var total]
        && Numbers(memory, "MemAvailable:") is [var available]
            ? new TaskResourceUsage
            {
                CpuTime = TimeSpan.FromSeconds((user + nice + system + interrupts + softInterrupts) / TicksPerSecond),
                MemoryBytes = (total - available) * 1024,
            }
            : null;

    private static long[] Numbers(string[] lines, string name) =>
        [
            .. from line in lines
            where line.StartsWith(name, StringComparison.Ordinal)
            from word in line.Split(' ')
            where word is [>= '0' and <= '9', ..]
            select long.Parse(word, CultureInfo.InvariantCulture),
        ];
}
