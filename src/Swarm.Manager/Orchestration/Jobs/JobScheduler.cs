// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using Outcome = Swarm.Api.Ext.PlannedRun.Types.Outcome;

namespace Swarm.Manager;

/// <summary>
/// Starts the runs of jobs that have a schedule (<see cref="JobSchedule"/>), and the runs that programs have requested
/// (<see cref="JobRequests"/>). Not thread-safe.
/// </summary>
/// <remarks>
/// What became of each planned time is stored with the start of its run. So a new leader starts no run twice, and starts a missed run if its deadline has not
/// passed. If several runs were missed, it starts one run.
/// </remarks>
internal sealed class JobScheduler : IController
{
    private const string TimerKey = "next";

    private readonly WorkQueue<string> _work = new();
    private readonly TimerQueue<string> _due = new();

    // The jobs whose next step depends on the end of their current run.
    private readonly HashSet<string> _waiting = new(StringComparer.Ordinal);

    public string Name => "job-schedule";

    public void Initialize(IControllerInitContext context)
    {
        context.ForEach<Service>(Enqueue);
        context.ForEach<Resource>(Enqueue);
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is Service service)
        {
            Enqueue(service);
        }
        else if (change is { Action: ChangeAction.Create, New: Resource resource })
        {
            Enqueue(resource);
        }
        else if (change.Subject is ClusterTask task && _waiting.Contains(task.ServiceId))
        {
            _work.Add(task.ServiceId);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (_due.TryTakeDue(context.Now, out string? due))
        {
            _work.Add(due);
        }

        while (_work.TryPeek(out string? id))
        {
            if (!Check(context, id))
            {
                return true;
            }

            _work.TryTake(out _);
        }

        if (_due.Next is { } next)
        {
            context.SetTimer(TimerKey, next);
        }
        else
        {
            context.CancelTimer(TimerKey);
        }

        return false;
    }

    // Returns false if the turn has no budget left.
    private bool Check(IControllerContext context, string id)
    {
        if (context.Head.Get<Service>(id) is not { } job)
        {
            _due.Set(id, null);
            _waiting.Remove(id);
            return RemoveStatus(context, id)
                && JobRequests
                    .GetResources(context.Head, id)
                    .TrueForAll(old => context.TryUpdateOrSkip(old, tx => tx.Remove<Resource>(old.Id)));
        }

        if (JobRequests.PlanResult(job, context.Head) is { } result && !context.TryUpdateOrSkip(job, result))
        {
            return false;
        }

        // A planned run has a deadline, so it starts before the requested runs.
        NextRunPlan? plan = null;
        if (JobSchedule.Has(job.Spec))
        {
            ScheduleStatus stored = ScheduleRecords.Read(context.Head.GetByName<Resource>(ScheduleRecords.GetName(id)));
            plan = new NextRunPlan(job, stored, context.Head, context.Now);
            if (!plan.Status.Equals(stored) && !Store(context, job, plan, stored))
            {
                return false;
            }
        }
        else if (!RemoveStatus(context, id))
        {
            return false;
        }

        if (plan is not { StartsNow: true } && JobRequests.PlanStart(job, context.Head) is { } start)
        {
            if (!context.TryUpdateOrSkip(job, start))
            {
                return false;
            }

            context.CountEvent("run");
        }

        _due.Set(id, plan?.Due);
        if (plan is { WaitsForEnd: true } || JobRequests.HasOpen(context.Head, id))
        {
            _waiting.Add(id);
        }
        else
        {
            _waiting.Remove(id);
        }

        return true;
    }

    private static bool Store(IControllerContext context, Service job, NextRunPlan plan, ScheduleStatus before)
    {
        bool isWritten = context.TryUpdateOrSkip(job, tx =>
        {
            ManagedKinds.Write(
                tx,
                ScheduleRecords.Kind,
                "What became of the planned times of jobs. The managers write these resources.",
                ScheduleRecords.GetName(job.Id),
                plan.Status
            );
            if (plan.StartsNow)
            {
                tx.Update(job.WithJobStatus(JobRuns.StartNext(job, tx.Now)));
            }
        });
        if (isWritten)
        {
            Report(context, job, before, plan.Status);
        }

        return isWritten;
    }

    private static void Report(IControllerContext context, Service job, ScheduleStatus before, ScheduleStatus after)
    {
        List<string> warnings = [];
        foreach (PlannedRun entry in after.History.Where(entry => !before.History.Contains(entry)))
        {
            context.CountEvent(entry.Outcome == Outcome.Running ? "run" : entry.Outcome.ToString().ToLowerInvariant());
            if (entry.Outcome is Outcome.Failed or Outcome.Skipped or Outcome.Missed)
            {
                warnings.Add(ScheduleRecords.Describe(entry));
            }
        }

        if (after.Problem.Length > 0 && after.Problem != before.Problem && !warnings.Contains(after.Problem))
        {
            warnings.Add(after.Problem);
        }

        if (warnings.Count > 0)
        {
            context.Log($"the schedule of the job {job.Spec.Annotations.Name}: {ForeignText.Clean(string.Join("; ", warnings))}");
        }
    }

    private static bool RemoveStatus(IControllerContext context, string id) =>
        context.Head.GetByName<Resource>(ScheduleRecords.GetName(id)) is not { } old
        || context.TryUpdateOrSkip(old, tx => tx.Remove<Resource>(old.Id));

    private void Enqueue(Resource resource)
    {
        if ((JobRequests.GetJobId(resource) ?? ScheduleRecords.GetJobId(resource)) is { } id)
        {
            _work.Add(id);
        }
    }

    private void Enqueue(Service service)
    {
        if (service.IsJob())
        {
            _work.Add(service.Id);
        }
    }
}
