// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>Reads the container's counters from either cgroup version. They are 0 if it can't see them, as under gVisor.</summary>
internal static class ContainerCgroup
{
    private static readonly bool IsV2 = Descriptor.ReadText("/sys/fs/cgroup/cpu.stat").Length > 0;

    public static long OutOfMemoryKills => Read(IsV2 ? "memory.events" : "memory/memory.oom_control", "oom_kill ");

    public static TimeSpan CpuTime =>
        TimeSpan.FromMicroseconds(IsV2 ? Read("cpu.stat", "usage_usec ") : Read("cpuacct/cpuacct.usage", "") / 1000);

    /// <summary>Gets the CPU time of everything but this process.</summary>
    public static unsafe TimeSpan ProgramCpuTime
    {
        get
        {
            // Reading its own clock first makes the kernel bring the cgroup's counter up to date.
            const int processClock = 2;
            long* own = stackalloc long[] { 0, 0 };
            _ = LibC.clock_gettime(processClock, own);
            return CpuTime - TimeSpan.FromSeconds(own[0], microseconds: own[1] / 1000);
        }
    }

    public static bool CountsMemory => Descriptor.ReadText($"/sys/fs/cgroup/{MemoryFile}").Length > 0;

    /// <summary>Gets the bytes that are waiting to be written to a block device and, with version 2, those that have been.</summary>
    public static long WrittenBytes
    {
        get
        {
            const string prefix = "wbytes=";
            long bytes = Read(MemoryFile, IsV2 ? "file_dirty " : "total_dirty ");
            foreach (string entry in Descriptor.ReadText("/sys/fs/cgroup/io.stat").Split(' '))
            {
                if (entry.StartsWith(prefix, StringComparison.Ordinal) && long.TryParse(entry.AsSpan(prefix.Length), out long written))
                {
                    bytes += written;
                }
            }

            return bytes;
        }
    }

    /// <summary>Gets the bytes that the container keeps in tmpfs.</summary>
    public static long SharedMemoryBytes => Read(MemoryFile, IsV2 ? "shmem " : "total_shmem ");

    private static string MemoryFile => IsV2 ? "memory.stat" : "memory/memory.stat";

    private static long Read(string file, string prefix)
    {
        string[] lines = Descriptor.ReadText($"/sys/fs/cgroup/{file}").Split('\n');
        string? line = Array.Find(lines, candidate => candidate.StartsWith(prefix, StringComparison.Ordinal));
        return line is not null && long.TryParse(line.AsSpan(prefix.Length), out long value) ? value : 0;
    }
}
