// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>
/// Enqueues scheduled jobs for <see cref="ClaimController"/>. Methods return false when the turn's write budget is exhausted.
/// </summary>
internal static class JobScheduler
{
    // Process schedules in batches so that the queue's jobs can start in between.
    private const int MaxSchedulesPerStep = 250;

    /// <summary>Stores the schedules that hosts declare for a job kind, and removes those that they no longer declare.</summary>
    public static bool TryDeclare(IControllerContext context, WorkIndex work, IEnumerable<HostIndex> hosts)
    {
        ScheduleIndex index = work.Schedules;
        (bool IsPaused, bool HasHost) state = (work.Status!.IsKindOrQueuePaused(), work.UnusedSince is null);
        foreach (JobSchedule schedule in index.Declared.Values)
        {
            // This runs whenever a job changes, so a busy kind must not replan all its schedules each time.
            if (state != index.PlannedFor || ScheduledJobs.HasDedicatedKind(schedule))
            {
                index.Changed.Add(schedule.Id);
            }
        }

        index.PlannedFor = state;
        IEnumerable<DeclaredSchedule> offered = hosts.Where(host => host.Offers(work)).SelectMany(host => host.GetOffer(work).Schedules);
        List<string> ids = [.. offered.Select(static schedule => schedule.Id).Union(index.Declared.Keys)];
        return ids.TrueForAll(id => TryReconcile(context, work, hosts, id));
    }

    /// <summary>Processes the next batch of changed or due schedules.</summary>
    /// <param name="context">The current controller turn.</param>
    /// <param name="work">A queue with a stored status.</param>
    /// <param name="hasSpace">False to postpone due occurrences because storage is full.</param>
    public static bool TryAdvance(IControllerContext context, WorkIndex work, bool hasSpace)
    {
        ScheduleIndex index = work.Schedules;
        if (hasSpace)
        {
            index.TakeDue(context.Now, MaxSchedulesPerStep);
        }

        var steps = new List<(string Id, ScheduledJobs Jobs)>();
        int bytes = 0;
        for (int i = 0; i < MaxSchedulesPerStep && bytes < ClaimLimits.MaxBatchBytes / 2 && index.Changed.TryTake(out string? id); i++)
        {
            if (index.Contains(id))
            {
                JobSchedule schedule = ClaimRecords.FindSchedule(context.Head, id)!;
                var jobs = new ScheduledJobs(schedule, work, context.Head);
                bool hasChanged = jobs.PlanNext(context.Now);
                index.SetDue(id, jobs.Due);
                if (hasChanged)
                {
                    steps.Add((id, jobs));
                    bytes += schedule.CalculateSize();
                }
            }
        }

        if (steps.Count > 0 && !context.TryUpdateClaims(claims => steps.ForEach(step => step.Jobs.Store(claims))))
        {
            steps.ForEach(step => index.Changed.Add(step.Id));
            return false;
        }

        var problems = steps.Select(step => (step.Id, Text: step.Jobs.Report(context))).Where(static p => p.Text is not null).ToList();
        if (problems.Count > 0)
        {
            string more = problems.Count > 1 ? $" (and {problems.Count - 1} more)" : "";
            context.Log($"the schedule '{problems[0].Id}'{more}: {problems[0].Text}");
        }

        return true;
    }

    private static bool TryReconcile(IControllerContext context, WorkIndex work, IEnumerable<HostIndex> hosts, string id)
    {
        JobSchedule? stored = work.Schedules.Declared.GetValueOrDefault(id) ?? ClaimRecords.FindSchedule(context.Head, id);

        // Search all kinds: while a deployment moves a schedule to another kind, the two must agree on a winner.
        HostIndex? newest = hosts
            .Where(host => !host.Lease.IsExpired && host.Schedules.ContainsKey(id))
            .MaxBy(static host => host.Lease.Position);
        if (newest is null)
        {
            // If no host has the job kind, this may be an outage rather than a deployment.
            // A paused schedule is kept too, or it would come back unpaused with its host.
            return work.UnusedSince is not null || stored is { IsPaused: true } || context.TryUpdateClaims(Remove);
        }

        (string target, DeclaredSchedule wanted) = newest.Schedules[id];
        bool isCurrent =
            stored is { IsDeclared: true } && stored.Work == target && stored.Rule.Equals(wanted.Rule) && stored.Job.Equals(wanted.Job);
        return isCurrent || context.TryUpdateClaims(Declare);

        void Remove(ClaimTransaction claims)
        {
            if (claims.FindSchedule(id) is { IsDeclared: true } obsolete)
            {
                claims.RemoveSchedule(obsolete);
                context.Log($"the schedule '{id}' was removed, because the hosts of its job kind no longer declare it");
            }
        }

        void Declare(ClaimTransaction claims)
        {
            JobSchedule? previous = claims.FindSchedule(id);
            if (previous is { IsDeclared: false })
            {
                context.Log($"the declared schedule '{id}' replaces the one that was set at run time");
            }

            claims.Write(ScheduledJobs.Change(previous, id, wanted.Rule, target, wanted.Job, claims.NowMs).WithIsDeclared(true));
        }
    }
}
