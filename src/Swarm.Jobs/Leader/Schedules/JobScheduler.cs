// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>The part of <see cref="ClaimController"/> that adds the jobs of schedules. Its methods return false if the turn has no room.</summary>
internal static class JobScheduler
{
    // Between two such steps, the jobs of the queue can start.
    private const int MaxSchedulesPerStep = 250;

    /// <summary>Stores the schedule that the code of the newest host has for a queue, or removes one that it no longer has.</summary>
    public static bool TryDeclare(IControllerContext context, WorkIndex work, IEnumerable<HostIndex> hosts)
    {
        JobSchedule? declared = work.Schedules.Declared;
        if (declared is not null)
        {
            // It also depends on the hosts, and on the pause of the queue.
            work.Schedules.Changed.Add(declared.Id);
        }

        // A host without the schedule must not switch it off, while another host has it.
        HostIndex? newest = hosts
            .Where(host => host.Offers(work))
            .MaxBy(host => (host.GetOffer(work).Schedule is not null, host.Lease.Position));
        if (newest?.GetOffer(work) is not { } offer)
        {
            return true;
        }

        if (offer.Schedule is null)
        {
            return declared is null || context.TryUpdateClaims(Remove);
        }

        return (offer.Schedule.Equals(declared?.Rule) && offer.KeepMs == declared.Job.KeepMs) || context.TryUpdateClaims(Declare);

        void Remove(ClaimTransaction claims)
        {
            claims.RemoveSchedule(declared);
            context.Log($"the schedule '{declared.Id}' has stopped, because the hosts have its queue only without a schedule");
        }

        void Declare(ClaimTransaction claims)
        {
            string id = ClaimIds.GetName(work.Id);
            JobSchedule? stored = claims.FindSchedule(id);
            if (stored is { IsDeclared: false })
            {
                context.Log($"the schedule '{id}' of the code replaces the one that was set at run time");
            }

            var job = new JobSpec { KeepMs = offer.KeepMs };
            claims.Write(ScheduledJobs.Change(stored, id, offer.Schedule, work.Id, job, claims.NowMs).WithIsDeclared(true));
        }
    }

    /// <summary>Checks the next schedules that have changed or are due.</summary>
    /// <param name="context">The turn.</param>
    /// <param name="work">A queue with a stored status.</param>
    /// <param name="hasSpace">False if planned times must wait.</param>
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
}
