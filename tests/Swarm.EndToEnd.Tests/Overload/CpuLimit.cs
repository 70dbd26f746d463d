// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests.Overload;

/// <summary>A cgroup that limits one process's CPU time. Requires root. Dispose it after the process has exited.</summary>
internal sealed class CpuLimit(int pid) : IDisposable
{
    private const string Root = "/sys/fs/cgroup";
    private const int PeriodMicroseconds = 100_000;

    private static readonly bool IsVersion2 = File.Exists($"{Root}/cgroup.controllers");

    private readonly string _group = Directory.CreateDirectory($"{(IsVersion2 ? Root : $"{Root}/cpu")}/swarm-overload-{pid}").FullName;

    public void Dispose() => Directory.Delete(_group);

    public void Set(double cpus)
    {
        int quota = (int)(cpus * PeriodMicroseconds);
        if (IsVersion2)
        {
            File.WriteAllText($"{Root}/cgroup.subtree_control", "+cpu");
            File.WriteAllText($"{_group}/cpu.max", $"{quota} {PeriodMicroseconds}");
        }
        else
        {
            File.WriteAllText($"{_group}/cpu.cfs_period_us", $"{PeriodMicroseconds}");
            File.WriteAllText($"{_group}/cpu.cfs_quota_us", $"{quota}");
        }

        File.WriteAllText($"{_group}/cgroup.procs", $"{pid}");
    }
}
