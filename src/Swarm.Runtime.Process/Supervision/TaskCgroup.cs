// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Unix.Internal;

namespace Swarm.Runtime.Process;

/// <summary>The cgroup v2 of one task. It contains all processes of the task and their limits. The task can create cgroups in it.</summary>
internal sealed class TaskCgroup(string path)
{
    // The kernel's default period of cpu.max, and the minimum quota. Both in microseconds.
    private const long CpuPeriod = 100_000;
    private const long MinCpuQuota = 1_000;

    // W_OK | X_OK of access(2).
    private const int WriteAndSearch = 2 | 1;

    private readonly Cgroup _cgroup = new(path);

    /// <summary>
    /// Finds or creates the directory for the cgroups of all tasks. Returns null if there is no writable cgroup v2 hierarchy.
    /// </summary>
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

                // The directory can already exist, because a node of another user has created it.
                if (LibC.access(directory, WriteAndSearch) == 0)
                {
                    return directory;
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The directory is not writable. This is an error only if the option is set.
        }

        return options.CgroupDirectory is null
            ? null
            : throw new ArgumentException(
                $"{nameof(ProcessExecutorOptions)}.{nameof(options.CgroupDirectory)} {directory} is not in a writable cgroup v2 hierarchy."
            );
    }

    /// <summary>Checks that this node supports the limits of a task.</summary>
    /// <exception cref="TaskControllerException">A limit is not supported. The message contains the missing controller.</exception>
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
                );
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

    /// <summary>Measures the processes in the cgroup. Returns null if the kernel does not measure both values for this cgroup.</summary>
    public TaskMeasurement? Measure() =>
        _cgroup.GetNumber("cpu.stat", "usage_usec") is { } microseconds && _cgroup.GetNumber("memory.current") is { } memory
            ? new TaskMeasurement
            {
                CpuTime = TimeSpan.FromMicroseconds(microseconds),
                MemoryBytes = Math.Max(0, memory - (_cgroup.GetNumber("memory.stat", "inactive_file") ?? 0)),
            }
            : null;

    /// <summary>
    /// Gets the ids of the processes in the cgroup and in the cgroups that the task created in it. Null if the cgroup does not exist.
    /// </summary>
    public IReadOnlyList<int>? Members() => _cgroup.GetProcesses();

    /// <summary>Kills the processes in the cgroups that the task created, except the supervisor.</summary>
    public void KillNested(int supervisor) => _cgroup.KillNested(supervisor);

    /// <summary>
    /// Removes the cgroup and the cgroups that the task created in it. Returns false if one of them still contains processes.
    /// </summary>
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
