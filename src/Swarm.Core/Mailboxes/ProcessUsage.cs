// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // This is the I/O adapter that measures the process.
using System.Buffers.Text;
using System.ComponentModel;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Core.Internal;

/// <summary>The resources a process has consumed since it started.</summary>
/// <param name="CpuTime">The CPU time of all threads, divided by the number of CPUs.</param>
/// <param name="GcPauseTime">The total time spent in garbage collection pauses.</param>
/// <param name="ThrottledPeriods">
/// The number of periods, usually 100 ms each, in which Linux throttled the process for reaching its CPU limit.
/// </param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ProcessUsage(TimeSpan CpuTime, TimeSpan GcPauseTime, long ThrottledPeriods)
{
    private static readonly (SafeFileHandle? Statistics, double? Limit) Cgroup = OpenCgroup();
    private static readonly long AvailableMemory = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>Gets the fraction (0 to 1) of busy thread pool threads that are runnable rather than blocked, or null if unknown.</summary>
    public double? RunnableShare { get; init; }

    /// <summary>
    /// Gets the number of bytes available to the garbage collector, or null if unknown. In a container, this is 75% of the memory limit.
    /// </summary>
    public long? MemoryLimit { get; init; }

    /// <summary>Gets the number of CPUs that the process's cgroup allowed at startup, such as 0.5, or null if there is no limit.</summary>
    public double? CpuLimit { get; init; }

    /// <summary>Parses a quota and its period, as in cgroup v2's <c>cpu.max</c>. "max" and -1 mean no limit.</summary>
    internal static double? ParseCpuLimit(string text)
    {
        string[] fields = text.Split([' ', '\n'], StringSplitOptions.RemoveEmptyEntries);
        return fields.Length == 2 && uint.TryParse(fields[0], out uint quota) && uint.TryParse(fields[1], out uint period) && period > 0
            ? (double)quota / period
            : null;
    }

    /// <summary>Samples the current process's resource usage.</summary>
    internal static ProcessUsage Read(bool includeThreads) =>
        new(Environment.CpuUsage.TotalTime / Environment.ProcessorCount, GC.GetTotalPauseDuration(), ReadThrottledPeriods())
        {
            RunnableShare = includeThreads && OperatingSystem.IsLinux() ? ReadRunnableShare() : null,
            MemoryLimit = AvailableMemory,
            CpuLimit = Cgroup.Limit,
        };

    private static double? ReadRunnableShare()
    {
        ThreadPool.GetMaxThreads(out int max, out _);
        ThreadPool.GetAvailableThreads(out int available, out _);
        try
        {
            // Each stat file starts with the thread's ID, name and state.
            int runnable = Directory
                .EnumerateDirectories("/proc/self/task")
                .Count(static thread => File.ReadAllText($"{thread}/stat").Contains("(.NET TP Worker) R", StringComparison.Ordinal));
            return max > available ? Math.Min(1, (double)runnable / (max - available)) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A thread exited during enumeration.
            return null;
        }
    }

    private static long ReadThrottledPeriods()
    {
        ReadOnlySpan<byte> name = "nr_throttled "u8;
        Span<byte> text = stackalloc byte[512];
        try
        {
            text = text[..(Cgroup.Statistics is { } file ? RandomAccess.Read(file, text, 0) : 0)];
        }
        catch (IOException)
        {
            // The cgroup was deleted.
            return 0;
        }

        int start = text.IndexOf(name);
        return start >= 0 && Utf8Parser.TryParse(text[(start + name.Length)..], out long periods, out _) ? periods : 0;
    }

    // Lines look like "4:cpu,cpuacct:/path" in cgroup v1 and "0::/path" in v2. Also try the root, because a container may see its cgroup
    // mounted there.
    private static (SafeFileHandle?, double?) OpenCgroup()
    {
        try
        {
            IEnumerable<string> folders =
                from line in OperatingSystem.IsLinux() ? File.ReadAllLines("/proc/self/cgroup") : []
                let parts = line.Split(':', 3)
                where parts is [_, var controllers, _] && (controllers.Length == 0 || controllers.Split(',').Contains("cpu"))
                let root = parts[1].Length == 0 ? "/sys/fs/cgroup" : "/sys/fs/cgroup/cpu"
                from folder in new[] { root + parts[2], root }
                where File.Exists(Path.Combine(folder, "cpu.stat"))
                select folder;
            if (folders.FirstOrDefault() is not { } found)
            {
                return (null, null);
            }

            string[] names = ["cpu.max", "cpu.cfs_quota_us", "cpu.cfs_period_us"];
            string quota = string.Concat(names.Select(name => Path.Combine(found, name)).Where(File.Exists).Select(File.ReadAllText));
            return (File.OpenHandle(Path.Combine(found, "cpu.stat")), ParseCpuLimit(quota));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return (null, null);
        }
    }
}
