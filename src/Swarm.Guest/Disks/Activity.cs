// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Guest;

/// <summary>The kernel's counters of what the programs have done, which only mean something as a difference.</summary>
/// <param name="CgroupBytes">The container's writes, or null if the kernel isn't known to count them on the disk.</param>
/// <param name="ProcessBytes">The writes of the current processes and their reaped children, which cgroup v1 forgets.</param>
internal readonly record struct Activity(TimeSpan CpuTime, long? CgroupBytes, long ProcessBytes)
{
    private const long Ext4 = 0xEF53;
    private const long Xfs = 0x58465342;
    private const long Tmpfs = 0x01021994;

    public static Activity Read(Disk disk)
    {
        // The type of an overlay says nothing, but the engine's other mounts are on the same disk.
        long? bytes = null;
        foreach ((Descriptor mount, _) in disk.Mounts)
        {
            bytes ??= FileSystemStatus.Of(mount).Type switch
            {
                Ext4 or Xfs => ContainerCgroup.WrittenBytes,
                Tmpfs => ContainerCgroup.SharedMemoryBytes,
                _ => null,
            };
        }

        long processBytes = 0;
        foreach (int pid in ContainerProcesses.ListPids())
        {
            processBytes += ContainerProcesses.FindOwner(pid)?.Run(() => ReadWrittenBytes(pid)) ?? 0;
        }

        return new Activity(ContainerCgroup.ProgramCpuTime, ContainerCgroup.CountsMemory ? bytes : null, processBytes);
    }

    /// <summary>Returns whether the counters show that less than this much has been written since an earlier reading.</summary>
    public bool HasWrittenLess(long bytes, Activity before) =>
        CgroupBytes - before.CgroupBytes < bytes && ProcessBytes - before.ProcessBytes < bytes;

    private static long ReadWrittenBytes(int pid)
    {
        string[] words = Descriptor.ReadText($"/proc/{pid}/io").Split([' ', '\n']);
        return long.TryParse(words[Array.IndexOf(words, "write_bytes:") + 1], out long bytes) ? bytes : 0;
    }
}
