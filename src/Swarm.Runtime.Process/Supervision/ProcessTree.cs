// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime.Process;

/// <summary>
/// Finds and kills a task's processes. A process belongs to the task if any of the following is true:
/// <list type="bullet">
/// <item>It is in the task's cgroup or a nested one.</item>
/// <item>Its environment contains the task directory.</item>
/// <item>It writes to the task's output files.</item>
/// <item>It is in the supervisor's session.</item>
/// <item>It is a descendant of such a process.</item>
/// </list>
/// </summary>
/// <param name="marker">The task's value for <see cref="ProcessPlanner.TaskDirectoryVariable"/>.</param>
/// <param name="cgroup">The task's cgroup, if any.</param>
/// <param name="scanner">The shared process scanner.</param>
internal sealed class ProcessTree(string marker, TaskCgroup? cgroup, ProcessScanner scanner)
{
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Finds the task's live processes, excluding the supervisor.</summary>
    /// <param name="supervisor">The supervisor's PID, or 0 if it may have been reused.</param>
    public async Task<List<ProcessEntry>> FindAsync(int supervisor)
    {
        // An unprivileged process cannot escape its cgroup, so a full scan is needed only when there is none.
        if (FindInCgroup(supervisor) is { } inCgroup)
        {
            return inCgroup;
        }

        return Find(await scanner.ScanAsync(), supervisor);
    }

    /// <summary>Finds the task's live processes in a scan, excluding the supervisor. Ignores the cgroup.</summary>
    /// <param name="supervisor">The supervisor's PID, or 0 if it may have been reused.</param>
    public List<ProcessEntry> Find(ProcessScan scan, int supervisor)
    {
        // A task's processes cannot predate its supervisor.
        ulong since = scan.All.FirstOrDefault(entry => entry.Pid == supervisor).StartTime;
        HashSet<int> members =
        [
            .. scan.All.Where(entry => entry.StartTime >= since && scan.TaskOf(entry) == marker).Select(static entry => entry.Pid),
        ];
        members.UnionWith(scan.All.Where(entry => supervisor != 0 && entry.Session == supervisor).Select(static entry => entry.Pid));
        AddDescendants(scan.All, members);
        members.Remove(supervisor);
        members.Remove(Environment.ProcessId);
        return [.. scan.All.Where(entry => !entry.IsDead && members.Contains(entry.Pid))];
    }

    /// <summary>Repeatedly kills the task's processes, except the supervisor, until none remain.</summary>
    /// <exception cref="TaskControllerException">
    /// Temporary: some processes did not exit in time, for example because they are blocked in disk I/O.
    /// </exception>
    public async Task KillAsync(int supervisor, TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        long begin = time.GetTimestamp();
        var killed = new Dictionary<int, ProcessEntry>();
        for (TimeSpan pause = MinDelay; ; pause = ExponentialBackoff.GetNext(pause, MaxDelay))
        {
            // A dying process releases its environment and files before it exits, which hides it from the scan. Track killed processes
            // separately.
            List<ProcessEntry> found = await FindAsync(supervisor);
            List<ProcessEntry> living = [.. found.UnionBy(killed.Values.Where(IsStillRunning), static process => process.Pid)];
            if (living.Count == 0)
            {
                return;
            }

            // Catches processes that fork faster than this loop can find them.
            cgroup?.KillNested(supervisor);
            foreach (ProcessEntry process in living)
            {
                _ = ProcessTable.Signal(process, StopSignal.Kill);
                killed[process.Pid] = process;
            }

            if (time.GetElapsedTime(begin) > limit)
            {
                throw new TaskControllerException(
                    TaskControllerErrorKind.Temporary,
                    $"processes are still running after being killed: {string.Join(' ', living.Select(static process => process.Pid))}"
                );
            }

            await Task.Delay(pause, time, cancellationToken);
        }
    }

    private static bool IsStillRunning(ProcessEntry process) =>
        ProcessTable.Read(process.Pid) is { IsDead: false } now && now.StartTime == process.StartTime;

    private List<ProcessEntry>? FindInCgroup(int supervisor)
    {
        if (cgroup?.Members() is not { } members)
        {
            return null;
        }

        // Reread the member list afterward, so that a reused PID is not mistaken for a member.
        ProcessEntry[] entries = [.. members.Select(ProcessTable.Read).OfType<ProcessEntry>()];
        HashSet<int> still = entries.Length == 0 ? [] : [.. cgroup.Members() ?? []];
        return [.. entries.Where(entry => entry.Pid > 1 && entry.Pid != supervisor && !entry.IsDead && still.Contains(entry.Pid))];
    }

    private static void AddDescendants(IReadOnlyList<ProcessEntry> all, HashSet<int> members)
    {
        for (bool more = members.Count > 0; more; )
        {
            more = false;
            foreach (ProcessEntry entry in all)
            {
                more |= members.Contains(entry.Parent) && members.Add(entry.Pid);
            }
        }
    }
}
