// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Load.Scale;

/// <summary>A cgroup that limits the CPU time of its processes, as a container's CPU limit does. Requires Linux and root.</summary>
internal sealed class CpuLimit : IDisposable
{
    private const int PeriodMicroseconds = 100_000;

    private readonly string _path;

    public CpuLimit(string name, double cores)
    {
        bool isVersion2 = File.Exists("/sys/fs/cgroup/cgroup.controllers");
        _path = $"/sys/fs/cgroup{(isVersion2 ? "" : "/cpu")}/swarm-load-{Environment.ProcessId}-{name}";
        Directory.CreateDirectory(_path);

        // The kernel's minimum is one millisecond.
        int quota = Math.Max(1000, (int)(cores * PeriodMicroseconds));
        File.WriteAllText($"{_path}/{(isVersion2 ? "cpu.max" : "cpu.cfs_quota_us")}", $"{quota}");
    }

    public void Add(Process process) => File.WriteAllText($"{_path}/cgroup.procs", $"{process.Id}");

    /// <summary>Removes the cgroup. Its processes must have exited.</summary>
    public void Dispose() => Directory.Delete(_path);
}
