// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime.Process;

/// <summary>
/// Finds and kills all processes of a task. A process belongs to the task if one of these conditions is true:
/// <list type="bullet">
/// <item>It is in the cgroup of the task, or in a cgroup below it.</item>
/// <item>Its environment contains the directory of the task.</item>
/// <item>It writes to the output files of the task.</item>
/// <item>It is in the session of the supervisor.</item>
/// <item>It is a descendant of such a process.</item>
/// </list>
/// </summary>
/// <param name="marker">The directory of the task, as in <see cref="ProcessPlanner.TaskDirectoryVariable"/>.</param>
/// <param name="cgroup">The cgroup of the task, or null.</param>
/// <param name="scanner">Scans the processes.</param>
internal sealed class ProcessTree(string marker, TaskCgroup? cgroup, ProcessScanner scanner)
{
    private static readonly TimeSpan MinDelay = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromMilliseconds(100);

    /// <summary>Finds the running processes of the task, without its supervisor.</summary>
    /// <param name="supervisor">The process id of the supervisor. 0 if another process may have reused this id.</param>
    public async Task<List<ProcessEntry>> FindAsync(int supervisor)
    {
        // A process cannot leave a cgroup by itself. So if there is a cgroup, no other processes are checked.
        if (FindInCgroup(supervisor) is { } inCgroup)
        {
            return inCgroup;
        }

        return Find(await scanner.ScanAsync(), supervisor);
    }

    /// <summary>Finds the running processes of the task in a scan, without its supervisor. Does not use the cgroup.</summary>
    /// <param name="supervisor">The process id of the supervisor. 0 if another process may have reused this id.</param>
    public List<ProcessEntry> Find(ProcessScan scan, int supervisor)
    {
        // No process of a task is older than its supervisor.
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

    /// <summary>Kills the processes of the task, without its supervisor, until none of them runs.</summary>
    /// <exception cref="TaskControllerException">Temporary error: some processes do not end, for example because they wait for a disk in
    /// the kernel.</exception>
    public async Task KillAsync(int supervisor, TimeSpan limit, TimeProvider time, CancellationToken cancellationToken)
    {
        long begin = time.GetTimestamp();
        var killed = new Dictionary<int, ProcessEntry>();
        for (TimeSpan pause = MinDelay; ; pause = ExponentialBackoff.GetNext(pause, MaxDelay))
        {
            // A killed process releases its memory and its files before it ends. In this time, nothing shows its task.
            List<ProcessEntry> found = await FindAsync(supervisor);
            List<ProcessEntry> living = [.. found.UnionBy(killed.Values.Where(StillRuns), static process => process.Pid)];
            if (living.Count == 0)
            {
                return;
            }

            // This kills processes that create new processes faster than this loop can find them.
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
                    $"processes still run after they were killed: {string.Join(' ', living.Select(static process => process.Pid))}"
                );
            }

            await Task.Delay(pause, time, cancellationToken);
        }
    }

    private static bool StillRuns(ProcessEntry process) =>
        ProcessTable.Read(process.Pid) is { IsDead: false } now && now.StartTime == process.StartTime;

    private List<ProcessEntry>? FindInCgroup(int supervisor)
    {
        if (cgroup?.Members() is not { } members)
        {
            return null;
        }

        // The members are read again after the processes. So a reused process id is not counted as a member.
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
