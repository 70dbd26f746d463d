// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core.Internal;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>The cgroup (v2) that holds a task's processes and enforces its limits. The task can create nested cgroups.</summary>
internal sealed class TaskCgroup(string path)
{
    // The kernel's default period and minimum quota for cpu.max, in microseconds.
    private const long CpuPeriod = 100_000;
    private const long MinCpuQuota = 1_000;

    // W_OK | X_OK for access(2).
    private const int WriteAndSearch = 2 | 1;

    private readonly Cgroup _cgroup = new(path);

    /// <summary>Finds or creates the parent of all task cgroups. Returns null if there is no writable cgroup v2 hierarchy.</summary>
    /// <exception cref="ArgumentException"><see cref="ProcessExecutorOptions.CgroupDirectory"/> is set, but cannot be used.</exception>
    public static string? FindBase(ProcessExecutorOptions options)
    {
        if (options.CgroupDirectory is "")
        {
            return null;
        }

        string directory = options.CgroupDirectory ?? Path.Combine(Cgroup.FindHierarchy() ?? "/sys/fs/cgroup", "swarm");
        try
        {
            if (Cgroup.IsCgroup(Path.GetDirectoryName(directory)!))
            {
                Directory.CreateDirectory(directory);

                // A node running as another user may already have created the directory.
                if (LibC.access(directory, WriteAndSearch) == 0)
                {
                    return directory;
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // An unwritable directory is an error only if it was configured explicitly.
        }

        return options.CgroupDirectory is null
            ? null
            : throw new ArgumentException(
                $"{nameof(ProcessExecutorOptions)}.{nameof(options.CgroupDirectory)} {directory} is not in a writable cgroup v2 hierarchy."
            );
    }

    /// <summary>Checks that this node can enforce a task's resource limits.</summary>
    /// <exception cref="TaskControllerException">A required cgroup controller is unavailable.</exception>
    public static void CheckLimits(string? baseDirectory, ProcessPlan plan)
    {
        Check(plan.MemoryLimit > 0, "memory");
        Check(plan.NanoCpuLimit > 0, "cpu");

        void Check(bool desired, string controller)
        {
            if (desired && (baseDirectory is null || !Enable(baseDirectory, controller)))
            {
                throw new TaskControllerException(
                    $"this node does not support a {controller} limit: it has no writable cgroup v2 with the {controller} controller"
                )
                {
                    Reason = StatusReason.Unsupported,
                };
            }
        }
    }

    /// <summary>Creates the cgroup and sets its limits.</summary>
    public void Create(ProcessPlan plan)
    {
        _cgroup.Create();
        if (plan.MemoryLimit > 0)
        {
            _cgroup.Set("memory.max", plan.MemoryLimit.ToString(CultureInfo.InvariantCulture));
        }

        if (plan.NanoCpuLimit > 0)
        {
            long quota = Math.Max(MinCpuQuota, (long)(plan.NanoCpuLimit / 1e9 * CpuPeriod));
            _cgroup.Set("cpu.max", string.Create(CultureInfo.InvariantCulture, $"{quota} {CpuPeriod}"));
        }
    }

    /// <summary>Adds a process unless it was spawned here. A migration can wait 10 ms or more for an RCU grace period.</summary>
    public void Add(int pid)
    {
        if (Members()?.Contains(pid) != true)
        {
            _cgroup.Add(pid);
        }
    }

    /// <summary>Checks whether the kernel has killed a process for lack of memory.</summary>
    public bool HasOutOfMemoryKill() => _cgroup.GetNumber("memory.events", "oom_kill") > 0;

    /// <summary>Returns the cgroup's CPU and memory usage, or null if either is unavailable.</summary>
    public TaskResourceUsage? Measure() =>
        _cgroup.GetNumber("cpu.stat", "usage_usec") is { } microseconds && _cgroup.GetNumber("memory.current") is { } memory
            ? new TaskResourceUsage
            {
                CpuTime = TimeSpan.FromMicroseconds(microseconds),
                MemoryBytes = Math.Max(0, memory - (_cgroup.GetNumber("memory.stat", "inactive_file") ?? 0)),
            }
            : null;

    /// <summary>Gets the PIDs in this cgroup and any nested ones, or null if the cgroup does not exist.</summary>
    public IReadOnlyList<int>? Members() => _cgroup.GetProcesses();

    /// <summary>Kills all processes in nested cgroups, except the supervisor.</summary>
    public void KillNested(int supervisor) => _cgroup.KillNested(supervisor);

    /// <summary>Removes this cgroup and any nested ones. Returns false if any still contains processes.</summary>
    public bool TryRemove() => !Directory.Exists(path) || _cgroup.TryRemove();

    private static bool Enable(string baseDirectory, string controller)
    {
        try
        {
            foreach (string directory in new[] { Path.GetDirectoryName(baseDirectory)!, baseDirectory })
            {
                if (!File.ReadAllText(Path.Combine(directory, "cgroup.controllers")).Split(' ', '\n').Contains(controller))
                {
                    return false;
                }

                File.WriteAllText(Path.Combine(directory, "cgroup.subtree_control"), $"+{controller}");
            }

            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }
}
