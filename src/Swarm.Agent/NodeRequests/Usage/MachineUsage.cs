// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Runtime;

namespace Swarm.Agent.Requests;

/// <summary>Measures all programs of a Linux machine. The formats are in proc(5).</summary>
internal static class MachineUsage
{
    private const double TicksPerSecond = 100;

    /// <summary>Reads the CPU time since the boot, and the memory in use. Null if the system does not provide them.</summary>
    public static TaskMeasurement? Measure()
    {
        try
        {
            return OperatingSystem.IsLinux() ? Parse(File.ReadAllLines("/proc/stat"), File.ReadAllLines("/proc/meminfo")) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or FormatException or OverflowException)
        {
            // A sandbox hides the files. The tasks are still measured.
            return null;
        }
    }

    /// <summary>Parses the two files. Idle time, waits for the disk and memory for caches do not count.</summary>
    public static TaskMeasurement? Parse(string[] stat, string[] memory) =>
        Numbers(stat, "cpu ") is [var user, var nice, var system, _, _, var interrupts, var softInterrupts, ..]
        && Numbers(memory, "MemTotal:") is [var total]
        && Numbers(memory, "MemAvailable:") is [var available]
            ? new TaskMeasurement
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
